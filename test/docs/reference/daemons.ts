/** The daemon flag reference: the output of each daemon's --help. */
import { help as agentHelp } from '@keelson/agent/config'
import { help as coordinatorHelp } from '@keelson/coordinator/config'
import { help as kubernetesHelp } from '@keelson/kubernetes/config'
import { simHelp } from '../../../agent/src/sim/options.ts'
import { fencerHelp } from '../../../coordinator/src/nodes/fencer/options.ts'
import { fenced, type Page } from './page.ts'

const DAEMONS: Readonly<Record<string, string>> = {
  'keelson-coordinator': coordinatorHelp(),
  'keelson-agent': agentHelp(),
  'keelson-fencer': fencerHelp(),
  'keelson-kubernetes': kubernetesHelp(),
  'keelson-sim-agent': simHelp(),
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
