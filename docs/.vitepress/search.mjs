const CONTRIBUTOR_PAGE = /^(?:docs\/internals\/|src\/|test\/|scripts\/|CONTRIBUTING)/u;
/** Matches the headings that TypeDoc repeats for every symbol, such as "Returns". */
const API_SUBHEADING = /<h([2456])\b.*?<\/h\1>/gu;

export const search = {
  provider: 'local',
  options: {
    _render: renderForIndex,
    miniSearch: {
      // VitePress sends these functions to the browser as text, so they cannot use other names of this file.
      searchOptions: {
        combineWith: 'AND',
        // Short words are too similar for typo tolerance: "lock" would find "clock".
        fuzzy: (term) => (term.length > 5 ? 0.2 : false),
        boost: { title: 8, titles: 2, text: 1 },
        boostDocument: (id, term, section) => {
          // API pages and release notes come after all guides.
          if (/\/api\/|\/CHANGELOG/u.test(id)) return 0.001;
          // The best place to start is a page that is named after the term, as locks.html is after "lock",
          // and especially its introduction, which has no parent titles.
          const words = /([\w-]+)\.html/u.exec(id)?.[1].split('-') ?? [];
          if ([term, `${term}s`, `${term}es`].some((form) => words.includes(form))) {
            return section.titles.length === 0 ? 8 : 2;
          }
          // The reference has many short headings, such as "lease grant", which would outrank the guides.
          return id.includes('/reference/') ? 0.5 : 1;
        },
      },
    },
  },
};

function renderForIndex(source, env, markdown) {
  if (CONTRIBUTOR_PAGE.test(env.relativePath)) return '';
  const html = markdown.render(source, env);
  if (env.frontmatter?.search === false) return '';
  return env.relativePath.startsWith('api/') ? html.replaceAll(API_SUBHEADING, '') : html;
}
