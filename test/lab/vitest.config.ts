/** Vitest configuration for the lab scenarios. */

import { defineConfig } from 'vitest/config'
import { WAIT_MS } from './guest-shell.ts'

const DRBD_9 = [
  'cluster-init',
  'cluster-reinstall',
  'cluster-restore',
  'diskless-resync',
  'dual-primary',
  'failed-disks',
  'failover',
  'generations',

  'interrupted-moves',
  'kubevirt',
  'platform-power-cut',
  'quorum',
  'random-faults',
  'replica-safety',
  'tiebreaker-upgrade',
  'transitions',
].map((name) => `test/lab/scenarios/${name}.lab.ts`)

const DRBD_8 = ['fencing', 'suspend', 'unsent-writes'].map(
  (name) => `test/lab/scenarios/${name}.lab.ts`,
)

const LINBIT_PACKAGES = ['cluster-init', 'cluster-reinstall', 'diskless-resync', 'dkms'].map(
  (name) => `test/lab/scenarios/${name}.lab.ts`,
)

export default defineConfig({
  test: {
    include: ['test/lab/scenarios/*.lab.ts'],
    exclude: [
      ...(process.env.LAB_DRBD9_KO ? DRBD_8 : DRBD_9),
      ...(process.env.LAB_DRBD_DEBS ? [] : LINBIT_PACKAGES),
    ],
    // Emulated processors on a busy machine: a step that hangs is found by its own bound.
    testTimeout: 1_200_000,
    hookTimeout: 1_200_000,
    // Most polls start the command line: more often would take the processor from the hosts.
    expect: { poll: { timeout: WAIT_MS, interval: 1_000 } },
    // Later tests build on earlier ones, so after a failure they would wait for their timeouts.
    bail: 1,
    pool: 'forks',
    // Two with three hosts each are too much for two processors.
    maxWorkers: 1,
  },
})
