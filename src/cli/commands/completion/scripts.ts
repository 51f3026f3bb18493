/**
 * The scripts for the shells. Each passes the words before the cursor to `quorate complete-words`, which
 * prints a line `WORD<tab>DESCRIPTION` for each candidate, or `:files`. So a script stays valid when commands
 * are added.
 */
export const COMPLETION_SCRIPTS = {
  // COMP_WORDS is split at `:` and `=` too, which addresses and options contain.
  bash: `_quorate() {
  local line=\${COMP_LINE:0:COMP_POINT} words word
  read -ra words <<<"$line"
  [[ $line == *[[:space:]] ]] && words+=('')
  COMPREPLY=()
  while IFS=$'\\t' read -r word _; do
    if [[ $word == :files ]]; then compopt -o default 2>/dev/null; else COMPREPLY+=("\${word#*=}"); fi
  done < <(quorate complete-words -- "\${words[@]:1}" 2>/dev/null)
}
complete -F _quorate quorate
`,
  zsh: `#compdef quorate
_quorate() {
  local -a lines
  lines=(\${(f)"$(quorate complete-words -- "\${(@)words[2,CURRENT-1]}" "$PREFIX" 2>/dev/null)"})
  if [[ $lines[1] == :files ]]; then
    compset -P '--*='
    _files
  else
    lines=("\${(@)lines/$'\\t'/:}")
    _describe quorate lines
  fi
}
if [[ $funcstack[1] == _quorate ]]; then _quorate "$@"; else compdef _quorate quorate; fi
`,
  fish: `function __quorate_complete
    set -l words (commandline -opc)
    set -e words[1]
    set -l word (commandline -ct)
    set -l lines (quorate complete-words -- $words "$word" 2>/dev/null)
    if test "$lines[1]" = :files
        __fish_complete_path "$word"
    else
        string join \\n -- $lines
    end
end
complete -c quorate -f -a '(__quorate_complete)'
`,
} as const;
