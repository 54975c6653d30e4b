// Starts a one-node Kubernetes cluster: etcd, the control plane, containerd, a kubelet and CoreDNS. This code mounts
// over system directories, so it must run in the namespaces that main.mjs creates.
//
// The cluster has no kube-proxy, because the manifests use only headless Services. It has no authorization, because
// nothing outside its network namespace can reach it.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { generateKeyPairSync, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { run, runOrThrow } from '../../../scripts/lib/run.mjs';
import { buildNodeImage } from '../containers/podman.mjs';
import { CNI_DIRECTORY, KUBELET_SYSCTLS, listCgroupMounts, waitFor } from './host.mjs';

/** Address of the Kubernetes node, which is also the gateway and the DNS server of the pods. */
const NODE_IP = '10.244.0.1';
const API_SERVER = `https://${NODE_IP}:6443`;
const TOKEN = randomUUID();
/** Directory for configuration files and volumes. Like all of /var/lib, it is private to the mount namespace. */
export const STATE = '/var/lib/cluster';
const KUBECONFIG = `${STATE}/kubeconfig`;
const CERTIFICATE = `${STATE}/certificates/apiserver.crt`;
const PAUSE_IMAGE = 'localhost/pause:latest';
/** The full name of the image that the manifests call `peerster`. */
const NODE_IMAGE = 'docker.io/library/peerster:latest';

const shell = (script) => runOrThrow('sh', ['-ec', script]);
export const kubectl = (...argv) => runOrThrow('kubectl', [`--cache-dir=${STATE}/cache`, ...argv]);

/** Starts the cluster, and resolves when it can run pods. All files are stored in `directory`. */
export async function startCluster(directory) {
  await isolate(directory);
  await Promise.all([startControlPlane(), startContainerd()]);
  startKubelet();
  startDns();
  await waitFor('the Kubernetes node', async () => {
    const [{ spec, status }] = await list('nodes');
    return spec.taints === undefined && isReady({ status });
  });
  await waitFor('the default service account', () => kubectl('get', 'serviceaccount', 'default'));
}

/** Lists the objects of a core resource. This function is much cheaper than starting kubectl. */
export async function list(resource) {
  const options = { ca: readFileSync(CERTIFICATE), headers: { authorization: `Bearer ${TOKEN}` } };
  const response = await new Promise((resolve, reject) => {
    get(`${API_SERVER}/api/v1/${resource}`, options, resolve).on('error', reject);
  });
  const body = await text(response);
  assert.equal(response.statusCode, 200, body);
  return JSON.parse(body).items;
}

/** Returns whether a pod or a Kubernetes node has the condition Ready. */
export function isReady({ status: { conditions = [] } }) {
  return conditions.some(({ type, status }) => type === 'Ready' && status === 'True');
}

/** Creates empty persistent volumes, because the cluster has no provisioner. */
export async function createVolumes(count) {
  const items = Array.from({ length: count }, () => {
    const name = randomUUID();
    mkdirSync(`${STATE}/${name}`);
    const nodeSelectorTerms = [{ matchExpressions: [{ key: 'kubernetes.io/hostname', operator: 'Exists' }] }];
    const spec = {
      capacity: { storage: '1Gi' },
      accessModes: ['ReadWriteOnce'],
      local: { path: `${STATE}/${name}` },
      nodeAffinity: { required: { nodeSelectorTerms } },
    };
    return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
  });
  await kubectl('create', '--filename', writeConfig('volumes.json', { apiVersion: 'v1', kind: 'List', items }));
}

/** Prints the state of the pods and the end of every log. */
export async function printDiagnostics() {
  const script =
    'tail --lines=12 /var/log/*.log /var/log/pods/*/*/*.log | cut -c -400; kubectl get pods,events | tail -50';
  console.log((await run('sh', ['-c', script])).output);
}

/** Replaces the directories, cgroups and kernel parameters that Kubernetes writes to, and sets up the network. */
async function isolate(directory) {
  assert.equal(process.ppid, 1, 'not in a new PID namespace; run `make verify CHECK=kubernetes`');
  const cgroups = listCgroupMounts();
  for (const name of ['lib', 'log', 'tmp', 'cache']) {
    mkdirSync(join(directory, name));
    await runOrThrow('mount', ['--no-mtab', '--bind', join(directory, name), `/var/${name}`]);
  }
  mkdirSync(STATE);
  Object.assign(process.env, { KUBECONFIG, HOME: STATE, TMPDIR: '/var/tmp' });
  for (const [path, value] of Object.entries(KUBELET_SYSCTLS))
    await shell(`mount --no-mtab --bind ${writeConfig(path.replaceAll('/', '-'), `${value}\n`)} ${path}`);
  await shell(`
    mount --no-mtab --types tmpfs tmpfs /run
    umount --recursive /sys/fs/cgroup
    mount --types sysfs sysfs /sys
    mount --types tmpfs tmpfs /sys/fs/cgroup
    hostname kubernetes
    ip link set lo up
    ip link add cni0 address 02:00:00:00:00:01 type bridge
    ip address add ${NODE_IP}/24 dev cni0
    ip link set cni0 up
    ip route add default dev cni0`);
  for (const { path, type, controllers } of cgroups)
    await shell(`mkdir -p ${path}; mount --types ${type} --options rw,${controllers} ${type} ${path}`);
  // With cgroup v2, the root must contain no processes before the kubelet can enable controllers for the pods.
  if (existsSync('/sys/fs/cgroup/cgroup.procs')) {
    mkdirSync('/sys/fs/cgroup/init');
    for (const pid of [1, process.pid]) writeFileSync('/sys/fs/cgroup/init/cgroup.procs', `${pid}`);
  }
  // unshare has made all mounts private, so this command shares them only with the containers.
  await shell('mount --make-rshared /');
}

async function startControlPlane() {
  const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2_048 });
  const key = writeConfig('service-accounts.pem', privateKey.export({ type: 'pkcs1', format: 'pem' }));
  writeConfig('kubeconfig', {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster: { server: API_SERVER, 'certificate-authority': CERTIFICATE } }],
    users: [{ name: 'test', user: { token: TOKEN } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  });
  startDaemon('etcd', [`--data-dir=${STATE}/etcd`]);
  startDaemon('kube-apiserver', [
    '--etcd-servers=http://127.0.0.1:2379',
    `--advertise-address=${NODE_IP}`,
    `--cert-dir=${STATE}/certificates`,
    `--token-auth-file=${writeConfig('tokens.csv', `${TOKEN},admin,admin,system:masters\n`)}`,
    '--service-cluster-ip-range=10.96.0.0/24',
    '--service-account-issuer=https://kubernetes.default.svc',
    `--service-account-key-file=${key}`,
    `--service-account-signing-key-file=${key}`,
    '--kubelet-preferred-address-types=InternalIP',
  ]);
  await waitFor('the API server', async () => (await list('namespaces')).length > 0);
  const flags = [`--kubeconfig=${KUBECONFIG}`, '--leader-elect=false', '--secure-port=0'];
  startDaemon('kube-controller-manager', [...flags, `--flex-volume-plugin-dir=${STATE}/plugins`]);
  startDaemon('kube-scheduler', flags);
}

/** Starts containerd, and loads locally built images into it so that nothing is pulled from a registry. */
async function startContainerd() {
  mkdirSync(`${STATE}/cni`);
  const ipam = { type: 'host-local', subnet: `${NODE_IP.replace(/\d+$/, '0')}/24`, routes: [{ dst: '0.0.0.0/0' }] };
  const plugins = [{ type: 'bridge', bridge: 'cni0', ipam }];
  writeConfig('cni/pods.conflist', { cniVersion: '0.4.0', name: 'pods', plugins });
  const config = `
    version = 2
    # The aufs plugin would load a kernel module, and the opt plugin would write to /opt.
    disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.internal.v1.opt"]
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "${PAUSE_IMAGE}"
    restrict_oom_score_adj = true # Lowering the score requires CAP_SYS_RESOURCE.
    disable_apparmor = true # containerd would load a profile into the kernel.
    cni = { bin_dir = "${CNI_DIRECTORY}", conf_dir = "${STATE}/cni" }`;
  startDaemon('containerd', ['--config', writeConfig('containerd.toml', config)]);
  process.env.BUILDAH_ISOLATION = 'chroot'; // The build needs no container network.
  await buildNodeImage();
  await shell(`
    cd ${STATE}
    cp "$(command -v catatonit)" pause
    tar --create --file pause.tar pause
    podman import --change 'ENTRYPOINT ["/pause", "-P"]' pause.tar ${PAUSE_IMAGE}
    podman tag peerster ${NODE_IMAGE}
    podman save --multi-image-archive --output images.tar ${PAUSE_IMAGE} ${NODE_IMAGE}
    ctr --namespace k8s.io images import images.tar`);
}

function startKubelet() {
  const config = writeConfig('kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    clusterDNS: [NODE_IP],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    volumePluginDir: `${STATE}/plugins`,
    // Fail instead of changing a kernel parameter. The kubelet reads the files that `isolate` has mounted over them.
    protectKernelDefaults: true,
    makeIPTablesUtilChains: false,
    failSwapOn: false,
    oomScoreAdj: 0,
    // A full disk on the host must not evict the pods or delete the images.
    evictionHard: { 'memory.available': '100Mi' },
    imageGCHighThresholdPercent: 100,
  });
  startDaemon('kubelet', [`--config=${config}`, `--kubeconfig=${KUBECONFIG}`, `--node-ip=${NODE_IP}`]);
}

/** Starts CoreDNS. As in a cluster that kubeadm creates, responses are cached for 30 s. */
function startDns() {
  const config = `.:53 {
    errors
    kubernetes cluster.local {
      kubeconfig ${KUBECONFIG} test
      ttl 30
    }
    cache 30
  }\n`;
  startDaemon('coredns', ['-conf', writeConfig('Corefile', config)]);
}

/** Writes a string, or an object as JSON, to a file in `STATE`. Returns the file's path. */
function writeConfig(name, content) {
  const path = join(STATE, name);
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}

/** Starts a program that runs until the PID namespace is destroyed. If the program exits earlier, the check fails. */
function startDaemon(program, argv) {
  const path = `/var/log/${program}.log`;
  const log = openSync(path, 'w');
  spawn(program, argv, { stdio: ['ignore', log, log] }).on('exit', (status, signal) => {
    console.error(`${readFileSync(path, 'utf8').slice(-4_000)}\n${program} exited with status ${status ?? signal}`);
    process.exit(1);
  });
}
