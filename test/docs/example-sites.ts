/** Assigns every example to the one site that has what it needs. */
import {
  examplesOn,
  helpExamples,
  type ParsedCommand,
  parseCommand,
  wordsOf,
} from './command-lines.ts'
import { readPages } from './markdown.ts'
import { GENERATED_MARK } from './reference/page.ts'

/** The test file that runs the examples of each site. */
export const SITE_TESTS = {
  cluster: 'test/docs/examples.test.ts',
  hypervisor: 'test/docs/examples.test.ts',
  vsphere: 'test/machines/import-vsphere.test.ts',
  guest: 'test/docs/examples.test.ts',
  launcher: 'test/docs/examples.test.ts',
  servers: 'test/docs/servers/examples.test.ts',
  talos: 'test/talos/examples.test.ts',
  'talos-init': 'test/talos/init/init.test.ts',
  kubernetes: 'test/kubernetes/adopt.test.ts',
  apps: 'test/kubernetes/app-service.test.ts',
  'app-backups': 'test/kubernetes/app-backups.test.ts',
} as const

/** A set of stand-ins for what examples connect to. */
export type Site = keyof typeof SITE_TESTS

/** Goes by a command's flags where it can, so that a new command finds its site. */
export function siteOf({ path, values, verb }: ParsedCommand): Site {
  if (String(values.from).startsWith('vsphere://')) return 'vsphere'
  if (path === 'vm import') return String(values.from).endsWith('.ova') ? 'cluster' : 'hypervisor'
  if (path === 'talos init') return 'talos-init'
  if (path === 'backup create' && values.app) return 'app-backups'
  if (path === 'backup restore' && String(values.name).startsWith('db-')) return 'app-backups'
  if (path === 'vm ssh') return 'guest'
  if (/^app (create|credentials show|delete|list|show|update|wait)$/.test(path)) return 'apps'

  // These use the process's standard input.
  if ([values.file].flat().includes('-')) return 'launcher'

  if (verb.flags?.hostKey) return 'servers'
  if (verb.flags?.talosconfig) return 'talos'
  return verb.flags?.kubeconfig ? 'kubernetes' : 'cluster'
}

let bySite: Promise<ReadonlyMap<Site, readonly string[]>> | undefined

/** The examples of the help and the manual that run at a site. */
export async function examplesAt(site: Site): Promise<readonly string[]> {
  bySite ??= groupExamples()
  return (await bySite).get(site) ?? []
}

async function groupExamples(): Promise<ReadonlyMap<Site, readonly string[]>> {
  const manual = [...readPages().values()]
    .filter((text) => !text.startsWith(GENERATED_MARK))
    .flatMap(examplesOn)

  const sites = new Map<string, Site>()

  for (const line of new Set([...(await helpExamples()), ...manual])) {
    // Parsing has already run an example that only prints help.
    const command = await parseCommand(wordsOf(line))
    if (command) sites.set(line, siteOf(command))
  }

  return Map.groupBy(sites.keys(), (line) => sites.get(line)!)
}
