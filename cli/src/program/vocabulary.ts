/** The verbs and common flags, each with its one meaning. A test holds every command to them. */

/** A command ends with one of these. To act on a part of a resource, use `defineGroup`. */
export const VERBS: Readonly<Record<string, string>> = {
  list: 'print resources, one per row',
  show: 'print one resource or report in detail',
  status: 'summarize health',
  watch: 'print changes as they happen',
  wait: 'block until a resource reaches a state',
  explain: 'give the reasons for a decision',
  verify: 'check for problems, and report them',
  test: 'try a configuration against its real counterpart',
  plan: 'compute changes for a later apply',
  simulate: 'predict the effect of failures and changes',
  render: 'print generated configuration',
  export: 'write data out in a portable format',

  create: 'make a new resource',
  update: 'change a resource with flags',
  edit: 'change a resource in an editor',
  label: 'set or remove labels',
  taint: 'set or remove taints',
  delete: 'delete a resource',
  apply: 'carry out a file, profile or plan',
  import: 'take resources over from another system',
  set: 'give a setting a value',
  reset: 'return to the initial state',
  enable: 'turn a mode or feature on',
  disable: 'turn a mode or feature off',
  use: 'make it the default for later commands',
  add: 'make it a member of a cluster, pool or volume',
  remove: 'undo add or install',
  replace: 'exchange a member for a new one',

  start: 'run what is stopped',
  stop: 'shut a guest down',
  restart: 'shut a guest down and start it again',
  reinstall: "replace a guest's system with a fresh image",
  migrate: 'move a VM or data to another node, pool or store',
  ssh: 'log in with SSH',
  console: 'connect to the serial console',
  vnc: 'connect to the display',
  screenshot: 'save the display as an image',

  attach: 'make a volume available on a node',
  detach: 'undo attach',
  clone: 'copy to a new resource',
  restore: 'get data back from a backup or snapshot',
  rollback: 'revert to a snapshot, in place',
  resolve: 'end a split brain',
  unlock: 'open encrypted storage with a key',
  scan: 'read external storage, and record what it holds',
  'take-over': 'become the writer of shared storage',
  wipe: "erase a disk's signatures",
  locate: 'turn on a locator LED',

  cordon: 'allow no new placements',
  uncordon: 'undo cordon',
  drain: 'move all VMs and data away',
  suspend: 'put on hold',
  resume: 'return to service after suspend or drain',
  run: 'start scheduled work now',
  cancel: 'end running work',
  confirm: 'approve a held action',

  init: 'set up a new cluster',
  install: 'put software on the servers',
  upgrade: 'change to a newer release',
  unenroll: 'uninstall the agent, and delete its node',
  recover: 'rebuild the control plane after a loss of quorum',
  reboot: 'restart servers gracefully',
  shutdown: 'power servers off gracefully',
  on: "switch a server's power on",
  off: "cut a server's power",
  cycle: "cut a server's power, and switch it on again",
  'confirm-off': 'declare that a server has no power (manual fencing)',
  rotate: 'replace a CA with a new one',
  retire: 'stop trusting a replaced CA',
  revoke: 'invalidate a certificate',
}

/** A flag that means the same in every command. */
export interface CommonFlag {
  readonly meaning: string
  /** The placeholders that its value can have; absent for a switch. */
  readonly values?: readonly string[]
  /** The parser adds it wherever the flag is declared. */
  readonly short?: string
}

/** By long name. */
export const COMMON_FLAGS: Readonly<Record<string, CommonFlag>> = {
  all: { meaning: 'act on everything, instead of on names or a first page' },
  bandwidth: { meaning: 'limit in bytes per second', values: ['size', 'rate'] },
  class: { meaning: 'storage class', values: ['name'] },
  'dry-run': { meaning: 'validate and show the effect, without changing anything' },
  duration: { meaning: 'how long the effect lasts', values: ['duration'] },
  file: { meaning: 'file to read', values: ['file', 'path'], short: 'f' },
  for: { meaning: 'state to wait for', values: ['state'] },
  force: { meaning: "override the safeguard that the command's help names" },
  from: {
    meaning: 'file, directory or URL to copy from',
    values: ['file', 'url|file', 'source', 'directory'],
  },
  'host-key': { meaning: 'SSH host key to trust', values: ['fingerprint'] },
  'identity-file': { meaning: 'SSH private key', values: ['file'], short: 'i' },
  label: { meaning: 'label to set', values: ['key=value'] },
  limit: { meaning: 'maximum number of results', values: ['count'] },
  match: { meaning: 'select by a part of the name', values: ['part'] },
  name: { meaning: 'name of what the command creates', values: ['name'] },
  node: { meaning: 'node to act on or place on', values: ['name', 'address'] },
  'output-file': { meaning: 'file to write', values: ['file'] },
  pool: { meaning: 'storage pool', values: ['name'] },
  replicas: { meaning: 'number of data replicas', values: ['count'] },
  selector: { meaning: 'select by labels', values: ['selector'], short: 'l' },
  since: { meaning: 'how far back to look', values: ['duration'] },
  'sort-by': { meaning: 'column or field to sort by', values: ['column', 'field'] },
  tenant: { meaning: 'tenant that owns the resources', values: ['name'] },
  to: { meaning: 'target node of a migration', values: ['node'] },
  wait: { meaning: 'wait for completion; --no-wait returns at once' },
  watch: { meaning: 'keep printing changes', short: 'w' },
  where: { meaning: 'select by a field', values: ['condition'] },
  yes: { meaning: 'skip the confirmation prompt', short: 'y' },
}
