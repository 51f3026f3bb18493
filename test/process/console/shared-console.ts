import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll } from 'vitest';

import { connect, type Db } from '../../../src/client/index.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { openBrowser, openPage } from './browser.ts';

interface SharedConsole {
  readonly db: Db;
  readonly open: (view: string, options?: BrowserContextOptions) => Promise<Page>;
}

/** Gives the tests of a file one node, a client and a browser. The fields are valid while a test runs. */
export function shareConsole(): SharedConsole {
  let browser: Browser;
  let cluster: Cluster;
  let db: Db;
  beforeAll(async () => {
    [browser, cluster] = await Promise.all([openBrowser(), Cluster.start({ nodes: 1 })]);
    db = await connect(cluster.endpoints, { timeoutMs: 30_000 });
  });
  afterAll(async () => {
    await Promise.all([browser.close(), db.close()]);
    await cluster.dispose();
  });
  return {
    get db() {
      return db;
    },
    open: (view, options) => openPage(browser, `http://${cluster.nodes[0]?.client}/#/${view}`, options),
  };
}
