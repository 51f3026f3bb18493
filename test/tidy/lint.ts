import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';

import { ROOT, readText, type SourceFile } from './repository.ts';

interface Diagnostic {
  readonly filename: string;
  /** The plugin and the rule, as `eslint(no-console)`. */
  readonly code: string;
  readonly message: string;
}

/** Returns what the linter would report if the repository consisted of these files. */
export function lint(files: readonly SourceFile[]): readonly Diagnostic[] {
  const dir = mkdtempSync(path.join(tmpdir(), 'quorate-lint-'));
  try {
    for (const { path: name, text } of [
      ...files,
      { path: '.oxlintrc.json', text: readText('.oxlintrc.json') },
    ]) {
      mkdirSync(path.dirname(path.join(dir, name)), { recursive: true });
      writeFileSync(path.join(dir, name), text);
    }
    const args = [path.join(ROOT, 'node_modules/oxlint/bin/oxlint'), '--format=json'];
    const { stdout } = spawnSync(process.execPath, args, {
      cwd: dir,
      encoding: 'utf8',
      maxBuffer: Infinity,
    });
    return JSON.parse(stdout).diagnostics;
  } finally {
    rmSync(dir, { recursive: true });
  }
}
