/**
 * Stands in for the CSI driver of cert-manager, which exists only as an image in a registry. The kubelet calls it as it
 * calls the real one, and it issues the certificate that the attributes of the volume ask for.
 */
import { once } from 'node:events';
import { chmod, chown, copyFile, mkdir, rm } from 'node:fs/promises';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import path from 'node:path';
import { buffer } from 'node:stream/consumers';

import protobuf from 'protobufjs';

import { run } from '../../../support/engine/command.mjs';
import { withPrefix } from '../../../support/etcd/grpc-frames.mjs';
import { flags } from './network.ts';

const NAME = 'csi.cert-manager.io';
const SOCKET = '/var/lib/kubelet/plugins_registry/ca.sock';
const GRPC_PREFIX_BYTES = 5;
const GRPC_INTERNAL = 13;
const USAGES: Readonly<Record<string, string>> = { 'server auth': 'serverAuth', 'client auth': 'clientAuth' };

/** The fields that are used here, from the CSI specification and the kubelet's API for plugins. */
const { root: MESSAGES } = protobuf.parse(`
  syntax = "proto3";
  message PluginInfo { string type = 1; string name = 2; string endpoint = 3; repeated string versions = 4; }
  message NodeInfo { string id = 1; }
  message Publish { string target = 4; map<string, string> context = 8; }
  message Unpublish { string target = 2; }
`);

/** Tells Kubernetes that the driver serves volumes that are part of a pod, and needs the name of the pod. */
export const CERTIFICATE_DRIVER = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'CSIDriver',
  metadata: { name: NAME },
  spec: { podInfoOnMount: true, volumeLifecycleModes: ['Ephemeral'] },
};

interface Place {
  readonly machine: string;
  /** The directory that the machine has as `/var/lib`. */
  readonly lib: string;
  /** The directory with `ca.crt` and `ca.key`. */
  readonly authority: string;
}

/** Serves one machine until this process ends. */
export async function serveCertificates(place: Place): Promise<void> {
  const socket = outside(place, SOCKET);
  await mkdir(path.dirname(socket), { recursive: true });
  const server = createServer().on('stream', (stream, headers) => {
    stream.on('error', () => {});
    void buffer(stream)
      .then((request) =>
        answer(place, path.basename(headers[':path'] ?? ''), request.subarray(GRPC_PREFIX_BYTES)),
      )
      .then(
        (response) => respond(stream, response, { 'grpc-status': 0 }),
        (error: unknown) =>
          respond(stream, new Uint8Array(), {
            'grpc-status': GRPC_INTERNAL,
            'grpc-message': encodeURI(String(error)),
          }),
      );
  });
  await once(server.listen(socket).unref(), 'listening');
}

function respond(
  stream: ServerHttp2Stream,
  message: Uint8Array,
  trailers: Record<string, string | number>,
): void {
  if (stream.destroyed) return;
  stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.once('wantTrailers', () => stream.sendTrailers(trailers)).end(withPrefix(message));
}

async function answer(place: Place, method: string, request: Uint8Array): Promise<Uint8Array> {
  if (method === 'GetInfo')
    return encode('PluginInfo', { type: 'CSIPlugin', name: NAME, endpoint: SOCKET, versions: ['1.0.0'] });
  if (method === 'NodeGetInfo') return encode('NodeInfo', { id: place.machine });
  if (method === 'NodePublishVolume') {
    const { target, context } = decode('Publish', request);
    await issue(place.authority, outside(place, target), context);
  }
  if (method === 'NodeUnpublishVolume')
    await rm(outside(place, decode('Unpublish', request)['target']), { recursive: true, force: true });
  // An empty message is a success, and the list of a driver without capabilities.
  return new Uint8Array();
}

/** Uses the defaults of cert-manager: RSA with 2,048 bits, 90 days, and files that only the group can read. */
async function issue(
  authority: string,
  dir: string,
  context: Readonly<Record<string, string>>,
): Promise<void> {
  const attribute = (name: string): string[] =>
    context[`${NAME}/${name}`]
      ?.replaceAll(
        /\$\{POD_(NAME|NAMESPACE)\}/gu,
        (_, field: string) => context[`csi.storage.k8s.io/pod.${field.toLowerCase()}`] ?? '',
      )
      .split(',') ?? [];
  const names = attribute('dns-names').map((name) => `DNS:${name}`);
  const extensions = [
    'basicConstraints=CA:FALSE',
    `extendedKeyUsage=${attribute('key-usages')
      .map((usage) => USAGES[usage])
      .join()}`,
    ...(names.length === 0 ? [] : [`subjectAltName=${names.join()}`]),
  ];
  const settings = flags({
    newkey: 'rsa:2048',
    days: 90,
    subj: `/CN=${attribute('common-name').join()}`,
    CA: path.join(authority, 'ca.crt'),
    CAkey: path.join(authority, 'ca.key'),
    keyout: 'tls.key',
    out: 'tls.crt',
  });
  await mkdir(dir, { recursive: true });
  const added = extensions.flatMap((extension) => ['-addext', extension]);
  await run('openssl', ['req', '-x509', '-nodes', ...settings, ...added], { cwd: dir });
  await copyFile(path.join(authority, 'ca.crt'), path.join(dir, 'ca.crt'));
  for (const file of ['ca.crt', 'tls.crt', 'tls.key']) {
    await chown(path.join(dir, file), 0, Number(attribute('fs-group').join()));
    await chmod(path.join(dir, file), 0o440);
  }
}

/** Translates a path of the machine into one of this process. */
function outside({ lib }: Place, file: string): string {
  const relative = path.relative('/var/lib', file);
  if (relative.startsWith('..')) throw new Error(`${file} is not in /var/lib`);
  return path.join(lib, relative);
}

function encode(type: string, message: object): Uint8Array {
  return MESSAGES.lookupType(type).encode(message).finish();
}

function decode(type: string, bytes: Uint8Array) {
  const message = MESSAGES.lookupType(type);
  return message.toObject(message.decode(bytes));
}
