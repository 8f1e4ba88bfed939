/** The daemon flag reference: the output of each daemon's --help. */
import { HELP as AGENT_HELP } from '@keelson/agent/config'
import { HELP as COORDINATOR_HELP } from '@keelson/coordinator/config'
import { HELP as KUBERNETES_HELP } from '@keelson/kubernetes/config'
import { SIM_HELP } from '../../../agent/src/sim/options.ts'
import { FENCER_HELP } from '../../../coordinator/src/nodes/fencer/options.ts'
import { fenced, type Page } from './page.ts'

const DAEMONS: Readonly<Record<string, string>> = {
  'keelson-coordinator': COORDINATOR_HELP,
  'keelson-agent': AGENT_HELP,
  'keelson-fencer': FENCER_HELP,
  'keelson-kubernetes': KUBERNETES_HELP,
  'keelson-sim-agent': SIM_HELP,
}

export function daemonsPage(): Page {
  return {
    path: 'daemon-flags.md',
    title: 'Daemon flags',
    source: "each daemon's options.ts",
    blocks: [
      'With the systemd units, set flags in `OPTIONS` in `/etc/keelson/coordinator.env`, `agent.env` or `fencer.env`.',
      ...Object.entries(DAEMONS).flatMap(([name, help]) => [`## ${name}`, fenced('text', help)]),
    ],
  }
}
