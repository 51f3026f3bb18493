/** The table of the pages that list things. On a narrow screen each row becomes a card. */
import type { ComponentChildren, VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';

import { linkTo } from '../store/address.ts';

interface TableProps<Row> {
  readonly label: string;
  readonly rows: readonly Row[];
  /** Identifies a row, so that the focus stays on it when other rows come and go. */
  readonly idOf: (row: Row) => string;
  /** The cells by the titles of their columns. */
  readonly columns: Readonly<Record<string, (row: Row) => ComponentChildren>>;
  readonly empty: ComponentChildren;
}

export function Table<Row>({ label, rows, idOf, columns, empty }: TableProps<Row>): VNode {
  if (rows.length === 0) return <p class="empty">{empty}</p>;
  const all = Object.entries(columns);
  return (
    <table class="list" role="table" aria-label={label}>
      <thead>
        <tr>
          {all.map(([title]) => (
            <th scope="col">{title}</th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={idOf(row)} role="row">
            {all.map(([title, cell]) => (
              <td role="cell" data-label={title}>
                {cell(row)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

/** The links to the first and the next page of a list. Each is null if there is no such page. */
export function Pager({ first, next }: Readonly<Record<'first' | 'next', string | null>>): VNode | null {
  if (first === null && next === null) return null;
  return (
    <p class="row pager">
      {first !== null && <a href={first}>« First page</a>}
      {next !== null && <a href={next}>Next page ›</a>}
    </p>
  );
}

/** Says that a page of a list is empty, without denying the `things` outside its filter or on earlier pages. */
export function noneListed(
  things: string,
  { prefix = '', isFirstPage }: { readonly prefix?: string; readonly isFirstPage: boolean },
): string {
  return `No ${isFirstPage ? '' : 'more '}${things}${prefix === '' ? '' : ' match the filter'}.`;
}

/** Narrows a list to the names with a prefix. A login that may use only some names needs that to see them. */
export function PrefixForm({ page, prefix }: Readonly<Record<'page' | 'prefix', string>>): VNode {
  const [text, setText] = useState(prefix);
  useEffect(() => setText(prefix), [prefix]);
  const submit = (event: Event): void => {
    event.preventDefault();
    location.hash = linkTo(page, { prefix: text });
  };
  return (
    <form class="row" role="search" onSubmit={submit}>
      <input
        type="search"
        aria-label="Name prefix"
        placeholder="Name prefix"
        autocapitalize="off"
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <button type="submit">Filter</button>
    </form>
  );
}
