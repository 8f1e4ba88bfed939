/** A cluster with the resources that examples name, on which they run without changing it. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { runCli } from '../../cli/src/app/index.ts'
import { EXIT_CODES } from '../../cli/src/errors/index.ts'
import { createTestTerminal, type Outcome } from '../../cli/src/testing/index.ts'
import { type Cluster, startCluster } from '../manifests/cluster.ts'
import { type ParsedCommand, parseCommand, wordsOf } from './command-lines.ts'

const SHA256 = 'ab'.repeat(32)
const NODES = ['sim-a-01', 'sim-b-01', 'sim-c-01']
const PUBLIC_KEY = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`

const FILES: Readonly<Record<string, string>> = {
  'cluster.yaml': 'volume: { meta: { name: data }, spec: { sizeBytes: 20GiB } }',
  'deploy.pub': PUBLIC_KEY,
  'id_ed25519.pub': PUBLIC_KEY,
  '.ssh/id_ed25519.pub': PUBLIC_KEY,
  'flavors.yaml': 'small: 2cpu,4G',
  'policy.yaml': 'guarantees: []',
}

const SETUP = [
  // Nothing listens there, so no example can download a catalog image.
  'cluster settings set image.mirror=http://127.0.0.1:1/',
  'pool create local --node n1 --kind FILE_THIN --path /local',
  ...NODES.map((node) => `pool create fast --node ${node} --kind FILE_THIN --path /fast`),
  ...'replicated fast gold bronze'.split(' ').map((name) => `class create ${name} --replicas 2`),
  'tenant create shop',
  `image create debian-13 --from http://127.0.0.1:1/debian.qcow2 --sha256 ${SHA256}`,
  'ssh-key create laptop --from deploy.pub',
  'network create lan --subnet 10.1.0.0/24',
  'network create public --subnet 192.0.2.0/24 --physical public --bridge bond0 --share',
  'router create edge --network lan --external-network public',
  'floating-ip create www --network public',
  'security-group create web --select tier=web --in tcp:443',
  'load-balancer create web --router edge --select tier=web --port tcp:443',
  'volume create data --size 1GiB --replicas 2 --node n1,n2 --pool fast',
  'volume create db --size 1GiB --replicas 2 --node n1,n2 --pool fast',
  'volume create old --size 1GiB --replicas 2',
  'bridge create br-vms --node n1 --bond bond1=eth4,eth5 --no-wait',
  'placement policy set --file policy.yaml',
  'network create backend --subnet 10.2.0.0/24',
  'snapshot create data-monday --volume data',
  'vm create web --image debian-13 --disk 8GiB,replicas=2 --volume old --network lan --network backend --label app=shop --wait',
  'vm create db --cpu 1 --memory 1G --network lan --wait',
  'vm snapshot create web before-upgrade',
  'backup-target create offsite --location HOME/backups --save-key HOME/saved.key',
  'backup create web-monday --vm web',
  'schedule create nightly --cron @yearly --target offsite --keep-last 1',
]

/** Commands with these flags connect to servers over SSH, to Talos or to Kubernetes. */
const REMOTE_FLAGS = ['hostKey', 'talosconfig', 'kubeconfig']
const REMOTE_COMMANDS = /^(app|platform) |^(cluster oidc set|volume export)$/
/** Another host, another identity, or a placeholder. */
const FOREIGN_WORD = /:\/\/|^--(server|context|token|ca)\b|\$|…/
const READS =
  /\b(list|show|status|watch|wait|explain|verify|plan|simulate|render|export|diff|whoami|version|completion)$/

/** Starts the cluster. */
export async function startExampleCluster(): Promise<Cluster> {
  const cluster = await startCluster()
  const home = dirname(cluster.config)

  try {
    await mkdir(join(home, '.ssh'))
    for (const [name, text] of Object.entries(FILES)) {
      await writeFile(join(home, name), text)
    }
    for (const line of SETUP) await cluster.ok(withNodeNames(line).replaceAll('HOME', home))
    return cluster
  } catch (error) {
    await cluster[Symbol.asyncDispose]()
    throw error
  }
}

function withNodeNames(line: string): string {
  return line.replace(/\bn([1-9])\b/g, (_, number) => NODES[number - 1] ?? NODES[2]!)
}

/**
 * Runs an example, as a dry run if it would change something. One that needs more than this cluster
 * is only parsed, and gives undefined. Raises INVALID_ARGUMENT if it cannot be parsed.
 */
export async function runExample(
  { config }: Cluster,
  line: string,
  run: typeof runCli = runCli,
): Promise<Outcome | undefined> {
  const words = wordsOf(withNodeNames(line))
  const command = await parseCommand(words)
  if (!command || !isSelfContained(command, words)) return undefined

  const { values, verb } = command
  if (verb.flags?.dryRun) words.push('--dry-run')

  const directory = dirname(config)
  async function runWith(...more: string[]): Promise<Outcome> {
    const env = { KEELSON_CONFIG: config }
    const terminal = createTestTerminal({ directory, homeDirectory: directory, env })
    return { code: await run([...words, ...more], terminal), ...terminal.output }
  }

  const isEndless = ['wait', 'watch'].includes(verb.name) || values.watch || values.follow
  if (!isEndless) return runWith()

  // The timeout that ends it also limits the time to connect.
  for (let timeoutMs = 50; ; timeoutMs *= 2) {
    const outcome = await runWith('--timeout', `${timeoutMs}ms`)
    if (outcome.code !== EXIT_CODES.unreachable || timeoutMs > 30_000) return outcome
  }
}

function isSelfContained({ path, values, verb }: ParsedCommand, words: readonly string[]): boolean {
  if (REMOTE_COMMANDS.test(path) || REMOTE_FLAGS.some((key) => verb.flags?.[key])) return false
  if (words.some((word) => FOREIGN_WORD.test(word))) return false
  if (!verb.flags?.dryRun && (!READS.test(path) || verb.flags?.wait)) return false

  return Object.entries({ ...verb.flags, ...verb.args })
    .filter(([, { complete }]) => complete === 'file')
    .flatMap(([key]) => values[key] ?? [])
    .every((file) => String(file) in FILES)
}

const { conflict, differs, breaksRedundancy, notFound, notPlaceable, ok, timedOut } = EXIT_CODES
const DEPENDS_ON_STATE: readonly number[] = [
  ok,
  notPlaceable,
  breaksRedundancy,
  timedOut,
  conflict,
  notFound,
  differs,
]

/** Whether an example would fail on every cluster, and not just in the state of this one. */
export function isBroken({ code, stderr }: Outcome): boolean {
  // The catalog is the same everywhere.
  if (/image "(debian|ubuntu|rocky|alma|fedora)[^"]*" does not exist/.test(stderr)) return true

  return !DEPENDS_ON_STATE.includes(code)
}
