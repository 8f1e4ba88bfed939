/** The packages for npm in empty folders: a served API, a volume, and programs that see it. */
import { execFile, spawn } from 'node:child_process'
import { copyFile, mkdir, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import manifest from '../../package.json' with { type: 'json' }
import { type EndToEnd, poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { startPrograms } from '../oidc/programs.ts'
import { startProvider } from '../oidc/provider.ts'
import { visitProvider } from '../oidc/user.ts'
import { type TemporaryDirectory, temporaryDirectory } from '../programs/index.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const EXAMPLE = 'deploy/npm/examples/watch-volumes.ts'
const run = promisify(execFile)

const LIST = `
import { connect } from 'keelson'

const keelson = await connect()
const { volumes } = await keelson.volumes.listVolumes()
for (const { meta, spec } of volumes) process.stdout.write(\`\${meta?.name} \${spec?.sizeBytes}\\n\`)
const failed = await keelson.volumes.getVolume({ name: 'none' }).catch((error) => error)
process.stdout.write(\`\${failed.name} \${failed.code}\\n\`)
keelson.close()
`

/** Installing asks a registry, which may be slow. */
const PATIENCE_MS = 900_000

let packages: TemporaryDirectory
const packed = (name: string) => join(packages.path, `${name}-${manifest.version}.tgz`)

beforeAll(async () => {
  packages = await temporaryDirectory()
  await run(join(ROOT, 'deploy/npm/pack'), [packages.path])
}, PATIENCE_MS)
afterAll(() => packages[Symbol.asyncDispose]())

/** An empty folder that Keelson was installed into, and a cluster of the programs that it got. */
interface Installed extends AsyncDisposable {
  readonly folder: string
  readonly cluster: EndToEnd
  /** Runs a program there, as the user of the cluster. */
  run(command: string, ...args: string[]): Promise<string>
}

async function install(source: string): Promise<Installed> {
  const { path: folder, [Symbol.asyncDispose]: remove } = await temporaryDirectory()
  await writeFile(join(folder, 'package.json'), '{ "type": "module" }')

  const options = ['--no-audit', '--no-fund', '--prefer-offline', '--loglevel=error']
  await run('npm', ['install', ...options, source], { cwd: folder })

  const cluster = await startEndToEnd(join(folder, 'node_modules/.bin'))
  const path = await poolDirectory(cluster, 'pool')
  for (const command of [
    ['pool', 'create', 'local', '--node', cluster.node, '--kind', 'FILE_THIN', '--path', path],
    ['volume', 'create', 'data', '--size', '64MiB'],
  ]) {
    expect(await cluster.keelson(...command)).toMatchObject({ code: 0 })
  }

  await writeFile(join(folder, 'list.js'), LIST)

  const env = { ...process.env, KEELSON_CONFIG: join(cluster.directory, 'config.yaml') }
  return {
    folder,
    cluster,
    run: async (command, ...args) => (await run(command, args, { cwd: folder, env })).stdout,
    async [Symbol.asyncDispose]() {
      await cluster[Symbol.asyncDispose]()
      await remove()
    },
  }
}

const LISTED = 'data 67108864\nKeelsonError NOT_FOUND\n'

it(
  'when installed from its repository, runs a cluster whose volume a client program can list',
  async () => {
    await using installed = await install(`git+file://${ROOT}`)
    expect(await installed.run('node', 'list.js')).toBe(LISTED)
  },
  PATIENCE_MS,
)

describe('installed from a package', () => {
  let installed: Installed
  beforeAll(async () => {
    installed = await install(packed('keelson'))
  }, PATIENCE_MS)
  afterAll(() => installed?.[Symbol.asyncDispose]())

  it('runs a cluster whose volume a client program can list', async () => {
    expect(await installed.run('node', 'list.js')).toBe(LISTED)
  })

  it('loads the OIDC client for single sign-on', async () => {
    await using programs = await startPrograms(join(installed.folder, 'node_modules/.bin'))
    await using provider = await startProvider([programs.origin])
    await programs.keelson(...provider.setCommand)
    const output = await programs.login((link) => visitProvider(provider, link, { login: 'ada' }))
    expect(output).toContain('oidc:ada')
  })

  it('has types for its example, which watches volumes until it is stopped', async () => {
    const { folder, cluster } = installed
    await copyFile(join(folder, 'node_modules/keelson', EXAMPLE), join(folder, 'watch.ts'))

    const types = ['--types', 'node', '--typeRoots', join(ROOT, 'node_modules/@types')]
    const strict = ['--strict', '--module', 'nodenext', '--target', 'esnext', '--noEmit']
    await installed.run('tsc', ...strict, ...types, 'watch.ts')

    const env = { ...process.env, KEELSON_CONFIG: join(cluster.directory, 'config.yaml') }
    const watch = spawn('node', ['watch.ts'], { cwd: folder, env })
    const output = text(watch.stdout)
    const ended = new Promise((resolve) => watch.once('exit', resolve))
    watch.stdout.on('data', (chunk) => {
      if (String(chunk).includes('so far')) watch.kill('SIGINT')
    })
    expect(await ended).toBe(0)
    expect(await output).toBe('data: 67108864 bytes, ready\nthat is all so far\n')
  })

  it('ships proto files that suffice to build a client that lists nodes', async () => {
    const { folder, cluster } = installed
    const own = join(folder, 'own')
    await mkdir(own)
    await symlink(join(ROOT, 'node_modules'), join(own, 'node_modules'))
    await writeFile(join(own, 'buf.gen.yaml'), GENERATE)

    const proto = `${packed('keelson-proto')}#strip_components=1`
    await run('buf', ['generate', proto, '--path', 'keelson/v1'], { cwd: own })
    await writeFile(join(own, 'nodes.mts'), NODES)
    expect(await installed.run('node', 'own/nodes.mts')).toBe(`${cluster.node}\n`)
  })
})

const GENERATE = `
version: v2
plugins:
  - local: protoc-gen-ts_proto
    out: gen
    opt: [outputServices=grpc-js, enumsAsLiterals=true, importSuffix=.ts, esModuleInterop=true]
`

const NODES = `
import { readFileSync } from 'node:fs'
import grpc from '@grpc/grpc-js'
import { parse } from 'yaml'
import { ListNodesRequest, NodeServiceClient } from './gen/keelson/v1/node.ts'

const [{ servers, authority, token }] = parse(readFileSync(process.env.KEELSON_CONFIG, 'utf8')).contexts
const client = new NodeServiceClient(servers[0], grpc.credentials.createSsl(Buffer.from(authority)))
const metadata = new grpc.Metadata()
metadata.set('authorization', \`Bearer \${token}\`)
client.listNodes(ListNodesRequest.fromPartial({}), metadata, (error, response) => {
  process.stdout.write(error ? \`\${error}\\n\` : response.nodes.map(({ meta }) => \`\${meta.name}\\n\`).join(''))
  client.close()
})
`
