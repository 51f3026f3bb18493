/** Follows the off-site backups of docs/operate/backup.md on Kubernetes, with MinIO on the hub. */
import path from 'node:path';
import { expect } from 'vitest';

import { codeBelow } from '../../../process/cli/operations/page.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { OBJECT_STORAGE, provideFromConda } from '../../../support/programs/conda-programs.ts';
import { createBucketScript } from '../../../support/programs/object-storage.ts';
import { WAIT_TIMEOUT_MS } from './control-plane.ts';
import type { Network } from './network.ts';
import type { Runbook } from './runbook.ts';

const UPGRADE = 'helm upgrade quorate cluster/helm --reset-then-reuse-values';
const TIMEOUT = `--timeout=${WAIT_TIMEOUT_MS}ms`;
const POD = 'pod --selector=app.kubernetes.io/component=backup';

/** Needs a release whose backups are of one cluster. Disables the sidecar again at the end. */
export async function expectUploadToBucket(network: Network, runbook: Runbook): Promise<void> {
  const bin = await provideFromConda(OBJECT_STORAGE);
  const shell = (script: string): Promise<string> => runbook.shell(`PATH=${bin}:$PATH\n${script}`);
  const endpoint = `http://${network.hub.address}:9000`;
  const minio = network.process('minio');
  minio.spawn(network.hub.command(path.join(bin, 'minio'), ['server', network.path('minio')]));
  await waitFor('the bucket', () => shell(createBucketScript(endpoint)), WAIT_TIMEOUT_MS);
  await shell(stepsOf('Configure the bucket').replace('https://s3.example.com', endpoint));
  await shell(`${UPGRADE} --set backup.upload.intervalSeconds=3,backup.upload.timeoutSeconds=20`);

  await shell(stepsOf('Upload on Kubernetes'));

  const convert = stepsOf('Rebuild the site on Kubernetes').replace(/--time \S+/u, '');
  const trial = 'sh cluster/helm/restore.sh quorate - --preserve-ttls --dry-run <"$work/offsite.snapshot"';
  expect(await shell(stepsOf('Download the backups') + convert + trial)).toContain('trial restore succeeded');

  await shell(`kill -STOP ${minio.pid}; kubectl wait ${POD} --for=condition=Ready=false ${TIMEOUT}`);
  expect(await shell('kubectl logs deployment/quorate-backup -c upload')).toContain('the upload failed');
  await shell(`kill -CONT ${minio.pid}; kubectl wait ${POD} --for=condition=Ready ${TIMEOUT}`);

  await shell(`${UPGRADE} --set backup.upload.enabled=false
    kubectl rollout status deployment/quorate-backup ${TIMEOUT}`);
  await minio.stop();
}

function stepsOf(heading: string): string {
  return codeBelow(['docs/operate/backup.md'], heading, 'sh').join('');
}
