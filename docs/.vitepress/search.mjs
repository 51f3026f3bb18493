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
        // API pages and release notes come after all guides.
        boostDocument: (id) => (/\/api\/|\/CHANGELOG/u.test(id) ? 0.001 : 1),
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
