/** Machines for pods, each with containerd, a kubelet and kube-proxy; their DNS server and their volumes. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rmdir, writeFile } from 'node:fs/promises';
import { availableParallelism, totalmem } from 'node:os';
import path from 'node:path';

import { CNI_PLUGINS } from '../../../support/engine/system-packages.ts';
import type { SupervisedProcess } from '../../../support/harness/supervised-process.ts';
import { waitFor } from '../../../support/harness/wait-for.ts';
import { CONTEXT, type ControlPlane, programOf, WAIT_TIMEOUT_MS } from './control-plane.ts';
import { SANDBOX_IMAGE, writeImages } from './images.ts';
import type { Host, Network } from './network.ts';

const BOOT = path.join(import.meta.dirname, 'boot.sh');
const OWN_NAMESPACES = ['--mount', '--uts', '--pid', '--fork', '--mount-proc', '--kill-child'];
/** No provisioner runs, and a released volume is not reused. */
const VOLUMES_PER_MACHINE = 16;
/** What each machine offers to the scheduler, whatever the size of the host. */
const ALLOCATABLE = { cores: 2, memoryBytes: 4 * 2 ** 30 };
const CGROUPS = '/sys/fs/cgroup';
/** containerd puts the containers of a kubelet here, if the kubelet does not manage control groups. */
const CGROUP = 'k8s.io';

/**
 * Resolves when Kubernetes can run pods on all machines. Killing a returned process powers off the machine
 * with its `id`.
 */
export async function startMachines(
  network: Network,
  plane: ControlPlane,
  count: number,
): Promise<SupervisedProcess[]> {
  await writeImages(network.path('images'));
  await startDns(network, plane);
  const hosts: Host[] = [];
  for (let number = 1; number <= count; number += 1) hosts.push(await network.addHost(`m${number}`));
  await plane.apply(...(await createLocalStorage(network, hosts)));
  const machines: SupervisedProcess[] = [];
  for (const host of hosts) {
    for (const other of hosts) {
      if (other !== host) await other.ip(`route add ${podsOf(host)} via ${host.address}`);
    }
    await network.hub.ip(`route add ${podsOf(host)} via ${host.address}`);
    const dir = network.path(host.name);
    await configure(dir, host, network.hub);
    const args = [host.name, host.address, dir, network.path('images'), plane.kubeconfig];
    const machine = network.process(host.name);
    machines.push(machine);
    machine.spawn({
      ...host.command('unshare', [...OWN_NAMESPACES, 'sh', BOOT, ...args]),
      env: { PATH: `${programOf('.')}:${process.env['PATH']}:/usr/sbin:/sbin` },
    });
  }
  for (const { name } of hosts) {
    await waitFor(`the node ${name}`, () => plane.api.get(`/api/v1/nodes/${name}`), WAIT_TIMEOUT_MS);
  }
  await plane.kubectl(['wait', '--for=condition=Ready', 'nodes', '--all', `--timeout=${WAIT_TIMEOUT_MS}ms`]);
  return machines;
}

/**
 * Gives all pods together the weight of the processors that they request, as a kubelet does that manages
 * control groups. Otherwise they share the weight of one process, and starve on a busy machine. Call it when
 * the first pod runs.
 */
export async function reserveProcessors(count: number): Promise<void> {
  const weights = [
    { file: path.join(CGROUPS, 'cpu', CGROUP, 'cpu.shares'), ofOne: 1_024 },
    { file: path.join(CGROUPS, CGROUP, 'cpu.weight'), ofOne: 100 },
  ];
  for (const { file, ofOne } of weights) if (existsSync(file)) await writeFile(file, String(count * ofOne));
}

/**
 * Removes the control groups that killed containers leave behind. This fails until their processes have
 * exited.
 */
export async function removeControlGroups(): Promise<void> {
  // Version 1 has a directory for each controller.
  const parents = ['.', ...(await readdir(CGROUPS))].map((controller) =>
    path.join(CGROUPS, controller, CGROUP),
  );
  await waitFor('the end of all containers', async () => {
    for (const parent of parents.filter((each) => existsSync(each))) {
      for (const entry of await readdir(parent, { withFileTypes: true })) {
        if (entry.isDirectory()) await rmdir(path.join(parent, entry.name));
      }
      await rmdir(parent);
    }
    return true;
  });
}

function podsOf({ address }: Host): string {
  return `10.79.${address.split('.').at(-1)}.0/24`;
}

async function configure(dir: string, host: Host, dns: Host): Promise<void> {
  for (const name of ['lib', 'log', 'cni']) await mkdir(path.join(dir, name), { recursive: true });
  const ipam = { type: 'host-local', subnet: podsOf(host), routes: [{ dst: '0.0.0.0/0' }] };
  const cni = { cniVersion: '0.4.0', name: 'pods', plugins: [{ type: 'ptp', ipam }] };
  const containerd = `
    version = 2
    disabled_plugins = ["io.containerd.internal.v1.opt"]
    [plugins."io.containerd.grpc.v1.cri"]
      sandbox_image = "${SANDBOX_IMAGE}"
      restrict_oom_score_adj = true
      cni = { bin_dir = "${CNI_PLUGINS}", conf_dir = "${dir}/cni" }`;
  const kubelet = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [dns.address],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    // Changed Secrets reach the pods at this interval.
    syncFrequency: '10s',
    systemReserved: {
      cpu: String(Math.max(0, availableParallelism() - ALLOCATABLE.cores)),
      memory: String(Math.max(0, totalmem() - ALLOCATABLE.memoryBytes)),
    },
    // The kubelets share one kernel and one disk, so none of them may manage these.
    cgroupDriver: 'cgroupfs',
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    failSwapOn: false,
    oomScoreAdj: 0,
    imageGCHighThresholdPercent: 100,
    evictionHard: { 'memory.available': '10Mi' },
    volumePluginDir: '/var/lib/kubelet/volume-plugins',
  };
  await writeFile(path.join(dir, 'cni/pods.conflist'), JSON.stringify(cni));
  await writeFile(path.join(dir, 'containerd.toml'), containerd);
  await writeFile(path.join(dir, 'kubelet.json'), JSON.stringify(kubelet));
}

async function startDns(network: Network, { kubeconfig }: ControlPlane): Promise<void> {
  const file = network.path('Corefile');
  const lines = [
    '.:53 {',
    'errors',
    'kubernetes cluster.local {',
    `kubeconfig ${kubeconfig} ${CONTEXT}`,
    '}',
    '}',
  ];
  await writeFile(file, `${lines.join('\n')}\n`);
  network.process('coredns').spawn(network.hub.command(programOf('coredns'), ['-conf', file]));
}

/** Returns a default storage class, and volumes of it that only one machine each can mount. */
async function createLocalStorage(network: Network, hosts: readonly Host[]): Promise<object[]> {
  const storageClass = {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name: 'local', annotations: { 'storageclass.kubernetes.io/is-default-class': 'true' } },
    provisioner: 'kubernetes.io/no-provisioner',
    volumeBindingMode: 'WaitForFirstConsumer',
  };
  const objects: object[] = [storageClass];
  for (const host of hosts) {
    const onHost = { key: 'kubernetes.io/hostname', operator: 'In', values: [host.name] };
    for (let index = 0; index < VOLUMES_PER_MACHINE; index += 1) {
      const name = `${host.name}-volume-${index}`;
      await mkdir(network.path(name));
      const spec = {
        storageClassName: storageClass.metadata.name,
        capacity: { storage: '100Gi' },
        accessModes: ['ReadWriteOnce'],
        local: { path: network.path(name) },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [onHost] }] } },
      };
      objects.push({ apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec });
    }
  }
  return objects;
}
