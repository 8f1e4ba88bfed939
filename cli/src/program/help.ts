/** Arranges the help so that everyday commands come first. */
import { Help, type HelpConfiguration } from 'commander'
import type { VerbGroup } from '../verb/index.ts'

/** The commands at the top of `keelson --help`, with what they do. */
export const EVERYDAY_COMMANDS: Readonly<Record<string, string>> = {
  'cluster status': 'show what needs attention',
  'vm list': 'list VMs',
  'vm create web --image debian-13': 'create a VM',
  'vm ssh web': 'log in to it',
  'vm stop web --wait': 'shut it down; also start and restart',
  'vm snapshot create web': 'take a snapshot',
  'backup create --vm web': 'back it up',
  'node maintenance enable n1': 'move VMs off a node before you service it',
  'apply -f cluster.yaml': 'create or update resources from a file',
  console: 'open the web console',
}

const EVERYDAY_VERBS: ReadonlySet<string> = new Set([
  'list',
  'show',
  'status',
  'create',
  'update',
  'delete',
  'start',
  'stop',
  'restart',
  'ssh',
  'console',
  'snapshot',
  'init',
  'add',
  'maintenance',
  'reboot',
  'upgrade',
  'backup',
])

const MAX_VERBS_UNDER_ONE_HEADING = 12

/** The text above the nouns. */
export function introduction(): string {
  const width = Math.max(...Object.keys(EVERYDAY_COMMANDS).map(({ length }) => length))
  const lines = Object.entries(EVERYDAY_COMMANDS).map(
    ([command, summary]) => `  keelson ${command.padEnd(width)}  ${summary}`,
  )

  return [
    'Manage VMs, replicated storage and tenant networks in a Keelson cluster.',
    '',
    'Everyday commands:',
    ...lines,
  ].join('\n')
}

/** The heading of a verb. Headings appear in the order of their first verbs. */
export function headingOf({ verbs }: VerbGroup, verb: string): string {
  if (verbs.length <= MAX_VERBS_UNDER_ONE_HEADING) return 'Commands:'
  return EVERYDAY_VERBS.has(verb) ? 'Everyday commands:' : 'More commands:'
}

const ALIAS = /\|\S+/

/** Commander would print "list|get". */
export const WITHOUT_ALIASES: HelpConfiguration = {
  subcommandTerm: (command) => new Help().subcommandTerm(command).replace(ALIAS, ''),
  commandUsage: (command) => new Help().commandUsage(command).replace(ALIAS, ''),
}
