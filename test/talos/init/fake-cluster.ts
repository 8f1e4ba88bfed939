/** Fake Talos nodes that start in maintenance mode, each with its own endpoint. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { Server, ServerCredentials, status } from '@grpc/grpc-js'
import { MachineServiceService, StateService } from '@keelson/shared/talos-api'
import { parseAllDocuments } from 'yaml'
import { schematicOf } from '../../../cli/src/talos/index.ts'
import { runCommand } from '../../kubernetes/node/command.ts'
import { createFakeNode, type FakeNode, type Resource, resource } from '../fake-node.ts'
import {
  type FakeMethod,
  type FakeTalosState,
  fail,
  readingMethods,
  stateMethods,
} from '../fake-services.ts'
import { proxied } from '../machine-api.ts'
import { createTalosctl } from '../talosctl.ts'

/** The newest version that the tests' talosctl can configure. */
const VERSION = 'v1.12.6'

/** The nodes, at 127.0.0.5 and up. */
export interface FakeCluster extends Disposable {
  readonly nodes: readonly FakeNode[]
  /** "host:port" by address. */
  readonly endpoints: ReadonlyMap<string, string>
  /** Every change, such as "127.0.0.5 installed on /dev/sda". */
  readonly log: string[]
  /** Called after each change. */
  onChange?: (() => void) | undefined
  /** Wipes a node, which returns to maintenance mode. */
  reset(node: FakeNode): Promise<void>
}

/** A disk, with a file system or other content if one is named. */
export function disk(id: string, content?: string): Resource[] {
  const size = 2 ** 39
  return [
    resource('Disks.block.talos.dev', id, { dev_path: `/dev/${id}`, serial: id, size }),
    resource('DiscoveredVolumes.block.talos.dev', id, { type: 'disk', name: content, size }),
  ]
}

/** `directory` has the `kubeconfig` that the nodes hand out. */
export async function startFakeCluster(
  directory: string,
  hostnames: readonly string[],
): Promise<FakeCluster> {
  const talosctl = await createTalosctl(directory)
  const resources = [
    resource('Versions.runtime.talos.dev', 'version', { version: VERSION }),
    ...disk('sda'),
    ...disk('nvme1n1'),
  ]

  const nodes = hostnames.map((hostname, index) =>
    createFakeNode(`127.0.0.${index + 5}`, { hostname, resources, version: VERSION }),
  )

  const servers = new Map<FakeNode, Server>()
  const endpoints = new Map<string, string>()

  function record(node: FakeNode, change: string): void {
    cluster.log.push(`${node.address} ${change}`)
    cluster.onChange?.()
  }

  /** Like a reboot, this replaces the node's server and its certificate. */
  async function serve(node: FakeNode, ca?: Authority): Promise<void> {
    const state: FakeTalosState = { nodes: [node], role: 'os:admin', images: new Map(), log: [] }
    const methods = ca ? { ...readingMethods(state), ...configured } : maintenance
    const credentials = await credentialsOf(directory, node.address, ca)

    const server = new Server()
    server.addService(StateService as never, proxied(state, stateMethods(state)))
    server.addService(MachineServiceService as never, proxied(state, methods))
    servers.get(node)?.forceShutdown()
    servers.set(node, server)

    const address = endpoints.get(node.address) ?? `${node.address}:0`
    const port = await promisify(server.bindAsync.bind(server))(address, credentials)
    endpoints.set(node.address, `${node.address}:${port}`)
  }

  /** etcd starts on the other nodes once one of them runs it. */
  function startEtcd(): void {
    for (const node of nodes.filter(({ stage }) => stage !== 'maintenance')) {
      Object.assign(node, { isEtcdHealthy: true, isEtcdWaiting: false, stage: 'running' })
    }
  }

  let clusterCa: Authority
  const maintenance: Record<string, FakeMethod> = {
    async applyConfiguration(node, { data, dryRun }: { data: Buffer; dryRun: boolean }) {
      await writeFile(join(directory, 'applied.yaml'), data)
      await talosctl('validate --mode metal --config applied.yaml').catch(({ message }: Error) =>
        fail(status.INVALID_ARGUMENT, message),
      )

      if (dryRun) return

      const { ca, install } = parseAllDocuments(String(data))[0]!.toJS().machine
      const hasDrbd = install.image.includes(schematicOf(['siderolabs/drbd']).id)
      const extensions = hasDrbd ? ['drbd'] : []
      Object.assign(node, { config: String(data), extensions, stage: 'booting' })
      if (nodes.some(({ isEtcdHealthy }) => isEtcdHealthy)) startEtcd()

      // A worker has no CA key, and gets its certificate from a control plane node.
      if (ca.key) clusterCa = ca

      void serve(node, clusterCa).then(() => record(node, `installed on ${install.disk}`))
    },
  }

  const configured: Record<string, FakeMethod> = {
    bootstrap(node) {
      record(node, 'bootstrapped')
      if (!node.isEtcdWaiting) fail(status.ALREADY_EXISTS, 'etcd data directory is not empty')

      startEtcd()
    },
    async kubeconfig() {
      // Like Talos, it ends the archive right after the file.
      const pack = 'tar -c kubeconfig | head -c $((512 + $(wc -c <kubeconfig))) | gzip | base64'
      const archive = await runCommand('sh', ['-c', pack], { cwd: directory })
      return [{ bytes: Buffer.from(archive, 'base64') }]
    },
  }

  const cluster: FakeCluster = {
    nodes,
    endpoints,
    log: [],
    reset(node) {
      const etcd = { isEtcdHealthy: undefined, isEtcdWaiting: true }
      return serve(Object.assign(node, etcd, { extensions: [], stage: 'maintenance' }))
    },
    [Symbol.dispose]() {
      for (const server of servers.values()) server.forceShutdown()
    },
  }

  for (const node of nodes) await cluster.reset(node)
  return cluster
}

/** A CA as a machine configuration has it, in Base64. */
interface Authority {
  readonly crt: string
  readonly key: string
}

/** Self-signed without a CA. With one, clients need a certificate too. */
async function credentialsOf(
  directory: string,
  address: string,
  ca: Authority | undefined,
): Promise<ServerCredentials> {
  const args = 'req -x509 -noenc -newkey ed25519 -keyout - -subj /CN=talos'.split(' ')
  args.push('-addext', `subjectAltName=IP:${address}`)

  if (ca) {
    const file = join(directory, `${address}-ca.pem`)
    await writeFile(file, atob(ca.crt) + atob(ca.key).replaceAll('ED25519 ', ''))
    args.push('-CA', file, '-CAkey', file)
  }

  const pem = Buffer.from(await runCommand('openssl', args))
  const clients = ca ? Buffer.from(ca.crt, 'base64') : null
  const pair = { cert_chain: pem, private_key: pem }
  return ServerCredentials.createSsl(clients, [pair], clients !== null)
}
