import headless from '@xterm/headless';

/** Returns the lines that a terminal shows after it has received `output`, including those that scrolled off. */
export async function screenAfter(output: string, columns = 200): Promise<readonly string[]> {
  const terminal = new headless.Terminal({ cols: columns, convertEol: true, allowProposedApi: true });
  await new Promise<void>((resolve) => {
    terminal.write(output, resolve);
  });
  const { active } = terminal.buffer;
  const lines = Array.from(
    { length: active.length },
    (_, y) => active.getLine(y)?.translateToString(true) ?? '',
  );
  terminal.dispose();
  return lines.slice(0, lines.findLastIndex((line) => line !== '') + 1);
}
