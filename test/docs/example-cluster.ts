/** A cluster with the resources that examples name, on which they run without changing it. */
import { once } from 'node:events'
import { mkdir, rm } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { dirname, join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { expect } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { EXIT_CODES } from '../../cli/src/errors/index.ts'
import { createTestTerminal, type Outcome } from '../../cli/src/testing/index.ts'
import { startCluster } from '../manifests/cluster.ts'
import { CLIENT_SECRET, startProvider } from '../oidc/provider.ts'
import { access } from '../programs/index.ts'
import { parseCommand, wordsOf } from './command-lines.ts'
import { writeExampleFiles } from './example-files.ts'
import { isUnrun } from './unrun-examples.ts'

const SHA256 = 'ab'.repeat(32)
const NODES = ['sim-a-01', 'sim-b-01', 'sim-c-01']
/** The key that leaves a serial console. */
const CTRL_BRACKET = 0x1d
const SIGN_IN_PROMPT = 'Open this link in a browser'

const SETUP = [
  // Like every URL, this one goes to the local receiver, so no example downloads a catalog image.
  'cluster settings set image.mirror=http://mirror.example/',
  'pool create local --node n1 --kind FILE_THIN --path /local',
  ...NODES.map((node) => `pool create fast --node ${node} --kind FILE_THIN --path /fast`),
  ...'replicated fast gold bronze'.split(' ').map((name) => `class create ${name} --replicas 2`),
  'tenant create shop',
  `image create debian-13 --from http://mirror.example/debian.qcow2 --sha256 ${SHA256}`,
  'ssh-key create laptop --from deploy.pub',
  'network create lan --subnet 10.1.0.0/24',
  'network create public --subnet 192.0.2.0/24 --physical public --bridge bond0 --share',
  'network update public --subnet 2001:db8::/64 --routed-range 2001:db8:100::/48',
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
  'backup-target create offsite --location /mnt/offsite --save-key saved.key',
  'backup create web-monday --vm web',
  'schedule create nightly --cron @yearly --target offsite --keep-last 1',
  'cluster oidc set --issuer https://id.example.com --client-id keelson --group support=viewer',
  'context create production --server keelson.example.com:7443 --ca ca.pem --token-file token',
]

/** The cluster, and the local stand-ins for the hosts that examples name. */
export interface ExampleCluster extends AsyncDisposable {
  /** The CLI's context file. */
  readonly config: string
  /** Files that depend on this cluster, by name. */
  readonly files: Readonly<Record<string, string>>
  /** Replaces an example's hosts and placeholders. */
  localize(line: string): string
}

/** Starts the cluster. */
export async function startExampleCluster(): Promise<ExampleCluster> {
  await using resources = new AsyncDisposableStack()
  const { config } = resources.use(await startCluster())
  const { authority, server, token } = await access(config)
  const provider = resources.use(await startProvider([]))

  const receiver = resources.use(
    createServer((request, response) => request.resume().on('end', () => response.end())),
  )
  await once(receiver.listen(0, '127.0.0.1'), 'listening')
  const receiverHost = `127.0.0.1:${(receiver.address() as AddressInfo).port}`

  const replacements: readonly (readonly [RegExp, string])[] = [
    [/(?<=:\/\/)[^/= ]+/g, receiverHost],
    [/--issuer \S+/, `--issuer ${provider.issuer} --issuer-ca issuer.pem`],
    [/--server \S+/, `--server ${server}`],
    [/--port 5901/, `--port ${await freePort()}`],
    [/\$node|\$\(hostname.*?\)/, NODES[0]!],
    [/--sha256 \$SUM/, `--sha256 ${SHA256}`],
    [/--sha512 \$SUM/, `--sha512 ${SHA256}${SHA256}`],
    // Simulated backup targets outlive their cluster, so each cluster needs its own location.
    [/\/mnt\/offsite/, join(dirname(config), 'offsite')],
    [/THUMBPRINT/, 'A'.repeat(43)],
    [/~\/|\/var\/\w+\/(?=.*\.backup$)/g, './'],
  ]

  const cluster = {
    config,
    files: {
      'ca.pem': authority,
      'issuer.pem': provider.ca,
      'ping.url': `http://${receiverHost}/ping`,
      'secret.txt': CLIENT_SECRET,
      'slack.url': `http://${receiverHost}/services/secret`,
      token,
    },
    localize: (line: string): string =>
      replacements
        .reduce((text, [pattern, value]) => text.replace(pattern, value), line)
        .replace(/\bn([1-9])\b/g, (_, number) => NODES[number - 1] ?? NODES[2]!),
  }
  for (const line of SETUP) await prepare(cluster, line)

  const started = resources.move()
  return { ...cluster, [Symbol.asyncDispose]: () => started.disposeAsync() }
}

type Surroundings = Omit<ExampleCluster, typeof Symbol.asyncDispose>

async function prepare(cluster: Surroundings, line: string): Promise<void> {
  const { code, stderr } = await runIn(cluster, wordsOf(cluster.localize(line)), runCli)
  expect(code, `${line}: ${stderr}`).toBe(0)
}

/** Runs the CLI in an empty home directory that has only the files which the words name. */
async function runIn(
  { config, files }: Surroundings,
  words: readonly string[],
  run: typeof runCli,
): Promise<Outcome> {
  const directory = join(dirname(config), 'home')
  await rm(directory, { recursive: true, force: true })
  await mkdir(directory)
  await writeExampleFiles(directory, words, files)

  const env = { KEELSON_CONFIG: config }
  const terminal = createTestTerminal({
    directory,
    homeDirectory: directory,
    env,
    // Nobody is there to approve a sign-in.
    onOutput: ({ stderr }, interrupt) => stderr.includes(SIGN_IN_PROMPT) && interrupt(),
  })
  async function* keys(): AsyncGenerator<Uint8Array> {
    yield Uint8Array.of(CTRL_BRACKET)
  }

  // Earlier releases open some files relative to the process's directory.
  const previous = process.cwd()
  if (run !== runCli) process.chdir(directory)
  try {
    return { code: await run(words, { ...terminal, keys }), ...terminal.output }
  } finally {
    process.chdir(previous)
  }
}

/**
 * Runs an example, as a dry run if it has one. One that needs more than this cluster is only
 * parsed, and gives undefined. Raises INVALID_ARGUMENT if it cannot be parsed.
 */
export async function runExample(
  cluster: ExampleCluster,
  line: string,
  run: typeof runCli = runCli,
): Promise<Outcome | undefined> {
  const words = wordsOf(cluster.localize(line))
  const command = await parseCommand(words)
  if (!command || isUnrun(command)) return undefined

  const { path, values, verb } = command
  if (verb.flags?.dryRun) words.push('--dry-run')

  // If the target stayed, the examples that create it would end early.
  await using targets = new AsyncDisposableStack()
  if (path === 'notification-target test') {
    await prepare(cluster, `notification-target create ${values.name} --url http://hooks.example`)
    targets.defer(() => prepare(cluster, `notification-target delete ${values.name} --yes`))
  }

  const isEndless = ['vnc', 'wait', 'watch'].includes(verb.name) || values.watch || values.follow
  if (!isEndless) return await runIn(cluster, words, run)

  // The timeout that ends it also limits the time to connect.
  for (let timeoutMs = 50; ; timeoutMs *= 2) {
    const outcome = await runIn(cluster, [...words, '--timeout', `${timeoutMs}ms`], run)
    if (outcome.code !== EXIT_CODES.unreachable || timeoutMs > 30_000) return outcome
  }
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
  if (stderr.includes(SIGN_IN_PROMPT)) return false

  // The catalog is the same everywhere.
  if (/image "(debian|ubuntu|rocky|alma|fedora)[^"]*" does not exist/.test(stderr)) return true

  // The example names a file that `example-files.ts` lacks.
  if (/ENOENT|no such file|cannot read/i.test(stderr)) return true

  return !DEPENDS_ON_STATE.includes(code)
}
