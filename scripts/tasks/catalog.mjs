// The long-running tasks behind `make verify` and `make figures`. To add a task, add an entry here.
// .github/workflows/nightly.yml runs every check with its default arguments.

/**
 * @typedef {object} Task
 * @property {string} summary What the task checks or writes.
 * @property {string} duration Approximate duration with the default arguments on two cores.
 * @property {string} [requires] Requirements in addition to Node.js, npm and make.
 * @property {string} [usage] The arguments accepted in ARGS. A task without `usage` accepts none.
 * @property {string} script The Node.js script, relative to the repository root, and its fixed arguments.
 */

/** @type {Record<string, Task>} */
const CHECKS = {
  extended: {
    summary: 'Runs every variant of the tests that `make test` samples, and checks generated code and the packages.',
    duration: '30 minutes',
    requires: 'Chromium, Go, Python',
    script: 'scripts/verify/extended.mjs',
  },
  mutants: {
    summary: 'Applies each mutant of a safety property in test/mutants, and checks that a test fails.',
    duration: 'minutes',
    usage: '[MUTANT]...',
    script: 'scripts/verify/mutants.mjs',
  },
  simulation: {
    summary: 'Runs the randomized network simulations with 1,000 seeds each, or replays one seed.',
    duration: 'minutes',
    usage: '[--seeds=1000 | --seed=N] [--only=storms|disks|unicast|faulty-downloads|swarm]',
    script: 'scripts/verify/simulation.mjs',
  },
  membership: {
    summary: 'Checks failure detection, healing and idle traffic in emulated clusters of up to 1,000 members.',
    duration: 'hours',
    requires: '4 GiB of memory per job',
    usage: '[--seeds=N | --seed=N] [--encryption=both|on|off] [--jobs=N] [SCENARIO]...',
    script: 'scripts/verify/membership.mjs',
  },
  'real-clusters': {
    summary:
      'Checks failure detection, key rotation, congestion control, idle traffic and a chain of hosts with real processes.',
    duration: '5 minutes',
    requires: 'Linux with user namespaces, iproute2',
    usage: '[--runs=1] [failure] [rotation] [burst] [joiner] [idle] [chain]',
    script: 'scripts/verify/real-clusters/main.mjs',
  },
  engines: {
    summary: 'Checks that 200 random sequences of API calls have the same outcomes on three engines, or replays one.',
    duration: 'minutes',
    usage: '[--seeds=200 | --seed=N]',
    script: 'scripts/verify/engines.mjs',
  },
  determinism: {
    summary: 'Checks that 1,000 seeded networks produce the same digests on Node 20, Node 22 and Chromium.',
    duration: 'minutes',
    requires: 'Chromium (optional); installs the other Node.js versions from npm',
    usage: '[SEEDS]',
    script: 'scripts/verify/determinism.mjs',
  },
  fuzz: {
    summary: 'Sends ten million hostile datagrams to three nodes and checks their traffic, memory and CPU limits.',
    duration: '1 hour',
    usage: '[DATAGRAMS [SEED]]',
    script: 'bench/run.mjs fuzz',
  },
  'crash-recovery': {
    summary: 'Kills real nodes and simulates power failures, and checks that no acknowledged message is lost.',
    duration: 'minutes',
    usage: '[--kills=100]',
    script: 'scripts/verify/crash-recovery.mjs',
  },
  soak: {
    summary: 'Kills the nodes of a real cluster and wipes their disks, and checks delivery, memory use and disk use.',
    duration: '30 minutes',
    usage: '[--minutes=30] [--seed=N]',
    script: 'scripts/verify/soak.mjs',
  },
  'exactly-once': {
    summary: 'Checks that examples/board counts each delivery once while its processes are killed at random.',
    duration: '10 minutes',
    requires: 'Python',
    usage: '[SECONDS]',
    script: 'scripts/verify/exactly-once.mjs',
  },
  'broadcast-trees': {
    summary: 'Checks the latency and duplicate rate of tree dissemination among 1,000 and 10,000 emulated nodes.',
    duration: 'minutes',
    requires: '6 GiB of memory',
    script: 'studies/measure.mjs studies/trees/main.ts',
  },
  'engine-agreement': {
    summary:
      'Checks that all engines give similar results for six network files, and writes docs/studies/engine-agreement.md.',
    duration: '10 minutes',
    usage: '[--runs=10] [--only=NETWORK]',
    script: 'scripts/verify/engine-agreement.mjs --check',
  },
  shrinking: {
    summary:
      'Injects bugs into the protocol or into stdio nodes, and checks that each shrinks to a small counterexample.',
    duration: 'minutes',
    requires: 'Go and Python for `nodes`',
    usage: '[nodes] [NAME_SUBSTRING]...',
    script: 'scripts/verify/shrinking.mjs',
  },
  'sweep-resume': {
    summary: 'Kills the shards of a sweep at random, and checks that the resumed sweep matches an uninterrupted sweep.',
    duration: 'minutes',
    usage: '[--runs=10000] [--shards=20]',
    script: 'scripts/verify/sweep-resume.mjs',
  },
  'checker-accuracy': {
    summary: 'Checks that the conformance checker passes correct variants of a Go node and fails the faulty variants.',
    duration: '1 hour',
    requires: 'Go',
    usage: '[--runs=50] [--mutant-runs=10] [--concurrency=4] [VARIANT]...',
    script: 'scripts/verify/checker-accuracy.mjs',
  },
  'false-positives': {
    summary: "Checks that no violation is reported for Peerster's own node while other programs load the CPU.",
    duration: 'hours',
    usage: '[--runs=200] [--loads=0,50,100] [--concurrency=1]',
    script: 'scripts/verify/false-positives.mjs',
  },
  'grading-variants': {
    summary: 'Grades every variant of the test nodes, and checks that the printed commands reproduce each failure.',
    duration: '1 hour, or minutes with --quick',
    requires: 'Go',
    usage: '[--quick] [--jobs=4] [VARIANT]...',
    script: 'scripts/verify/grading/variants.mjs',
  },
  'docs-overflow': {
    summary: 'Builds the documentation site, and checks that no page or table is too wide for a desktop or a phone.',
    duration: 'minutes',
    requires: 'Chromium, Go, Python',
    script: 'scripts/verify/docs-overflow.mjs',
  },
  containers: {
    summary: 'Tests the image, the Compose file, and backup and restore from examples/containers.',
    duration: 'minutes',
    requires: 'Debian and root; installs podman',
    usage: '[BASE_IMAGE]',
    script: 'scripts/verify/containers/main.mjs',
  },
  cluster: {
    summary: 'Tests a sweep on Slurm, and rendered networks against the Kubernetes schemas, podman and Compose.',
    duration: 'minutes',
    requires: 'Debian and root; installs Slurm and podman',
    usage: '[TEST_NAME_SUBSTRING]...',
    script: 'scripts/verify/cluster/main.mjs',
  },
  kubernetes: {
    summary: 'Deploys, scales and updates clusters under load on a one-node Kubernetes cluster in its own namespaces.',
    duration: '10 minutes',
    requires: 'Debian, root and micromamba; installs containerd, podman and Kubernetes',
    usage: '[GROUP_NAME_SUBSTRING]...',
    script: 'scripts/verify/kubernetes/main.mjs',
  },
};

/** @type {Record<string, Task>} */
const FIGURES = {
  demo: {
    summary: 'Records the animation of `make run` as docs/media/run.svg.',
    duration: '1 minute',
    script: 'studies/measure.mjs scripts/media/demo.ts',
  },
  screenshots: {
    summary: 'Records screenshots of the web UI and the HTML report as docs/media/page-*.png.',
    duration: 'minutes',
    requires: 'Chromium',
    usage: '[network] [lesson] [cluster] [node] [report]',
    script: 'scripts/media/screenshots/main.mjs',
  },
  dashboard: {
    summary: 'Monitors five nodes with the dashboard in examples/monitoring and draws docs/media/dashboard.svg.',
    duration: '3 minutes',
    requires: 'Prometheus',
    script: 'scripts/media/dashboard.mjs',
  },
  theory: {
    summary: 'Compares rumor mongering with published results, and writes docs/studies/theory.md and its figure.',
    duration: 'minutes',
    script: 'studies/measure.mjs studies/theory/main.ts',
  },
  congestion: {
    summary: 'Measures bulk transfers on emulated bottlenecks, and updates docs/studies/congestion.md.',
    duration: '1 minute',
    script: 'studies/measure.mjs studies/congestion/main.ts',
  },
  serf: {
    summary: 'Compares failure detection, idle traffic and memory use with Serf, and updates docs/studies/serf.md.',
    duration: '10 minutes',
    requires: 'Linux with user namespaces, iproute2, Serf',
    usage: '[--runs=5]',
    script: 'scripts/verify/real-clusters/compare.mjs',
  },
  studies: {
    summary: 'Runs the parameter studies, and writes the pages in docs/studies and their figures.',
    duration: 'minutes',
    usage: '[dissemination] [protocols] [--runs=30]',
    script: 'studies/sweeps/main.mjs',
  },
};

/** The available tasks, grouped by Make target. `variable` is the Make variable that selects a task. */
export const CATALOG = {
  verify: { title: 'Long-running checks', variable: 'CHECK', tasks: CHECKS },
  figures: { title: 'Generated figures and studies', variable: 'FIGURE', tasks: FIGURES },
};
