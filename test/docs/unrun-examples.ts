/** Lists the examples that are only parsed, because they need more than the example cluster. */
import type { ParsedCommand } from './command-lines.ts'

/** By reason, the number of such examples of each command. A test holds these to be exact. */
export const UNRUN_EXAMPLES: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  'logs in to servers over SSH': {
    'cluster coordinator add': 3,
    'cluster coordinator migrate': 3,
    'cluster coordinator remove': 3,
    'cluster coordinator replace': 3,
    'cluster etcd-ca rotate': 2,
    'cluster init': 6,
    'cluster recover': 3,
    'cluster reset': 3,
    'cluster shutdown': 4,
    'cluster upgrade': 3,
    'node add': 6,
    'node reboot': 6,
    'node unenroll': 2,
    'node upgrade': 3,
    'platform enable': 3,
    'platform install': 4,
    'platform remove': 4,
    'platform upgrade': 3,
    'vm import': 5,
  },
  'needs a Kubernetes API server': {
    'app create': 3,
    'app credentials show': 2,
    'app delete': 1,
    'app list': 3,
    'app show': 2,
    'app update': 1,
    'app wait': 1,
    'bundle apply': 5,
    'bundle plan': 3,
    'bundle status': 1,
    'bundle upgrade': 1,
    'cluster import': 2,
    'platform kubeconfig show': 1,
  },
  'needs Talos nodes': {
    'talos apply': 3,
    'talos hardware show': 4,
    'talos upgrade': 4,
  },
  'logs in to a guest with the ssh program': { 'vm ssh': 4 },
  "runs the coordinator's program on a stopped cluster": { 'cluster restore': 1 },
  "reads the process's standard input": { apply: 1 },
}

/** Commands with these flags connect to other hosts, even in a dry run. */
const REMOTE_FLAGS = ['hostKey', 'talosconfig', 'kubeconfig']
const UNRUN_COMMANDS =
  /^platform |^app (create|credentials show|delete|list|show|update|wait)$|^(vm ssh|cluster restore)$/

/** Does not rely on the list, so that a new example is never sent to the host that it names. */
export function isUnrun({ path, values, verb }: ParsedCommand): boolean {
  if (path === 'vm import') return !String(values.from).endsWith('.ova')
  if (path === 'apply') return [values.file].flat().includes('-')

  return UNRUN_COMMANDS.test(path) || REMOTE_FLAGS.some((key) => verb.flags?.[key])
}
