/** Starts the test node, or attaches to a running one. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pipeline } from 'node:stream'
import { temporaryDirectory } from '../../programs/index.ts'
import { installTools } from '../../suites/packages.ts'
import { type Access, createAsk } from '../api.ts'
import type { ControlPlane } from '../control-plane.ts'
import { type RunOptions, runCommand } from './command.ts'
import { addImage } from './images.ts'
import { PAUSE } from './stand-ins.ts'

/** The script that controls a node. */
export const CTL = join(import.meta.dirname, 'ctl')
/** The node's name, in Kubernetes and in Keelson. */
export const NODE_NAME = 'node-1'

/** A running node. `server` and `kubeconfig` work in this machine's network. */
export interface TestNode extends Omit<ControlPlane, 'kill'> {
  /** The node's root file system; its logs are in `var/log`. */
  readonly root: string
  /** Runs a program of this machine in the node's network, with only the given environment. */
  run(program: string, args: readonly string[], options?: RunOptions): Promise<string>
  /** Runs a program on the node. */
  exec(...command: readonly string[]): Promise<string>
  /** The cluster IP of a Service. */
  serviceAddress(namespace: string, name: string): Promise<string>
  /** Returns a loopback port that leads to a pod or Service. */
  forward(address: string, port: number): Promise<number>
}

/**
 * Starts a temporary node. With a directory in `kept`, it uses the node there, boots it if
 * necessary and leaves it running.
 */
export async function startNode(kept = process.env.KEELSON_TEST_NODE): Promise<TestNode> {
  await runCommand(join(import.meta.dirname, 'prerequisites'), [])
  installTools(['test/kubernetes/node'])
  const resources = new AsyncDisposableStack()
  try {
    const root = kept ? resolve(kept) : await temporaryRoot(resources)
    await runCommand(CTL, [root, 'start'])

    const node = await attach(root, resources)
    await addImage(node, PAUSE)
    await node.kubectl('wait', '--for=condition=Ready', `node/${NODE_NAME}`, '--timeout=5m')
    return node
  } catch (error) {
    await resources.disposeAsync()
    throw error
  }
}

/** A node without a control plane. */
export type WorkerNode = Pick<TestNode, 'exec' | 'root'> & AsyncDisposable

/** Adds `node-2` to the cluster. Beside a kept node, it is kept in DIRECTORY-2. */
export async function joinSecondNode(first: TestNode): Promise<WorkerNode> {
  await using starting = new AsyncDisposableStack()
  const root = process.env.KEELSON_TEST_NODE ? `${first.root}-2` : await temporaryRoot(starting)
  await runCommand(CTL, [root, 'join', first.root])

  const exec: TestNode['exec'] = (...command) => runCommand(CTL, [root, 'exec', ...command])
  await addImage({ exec, root }, PAUSE)
  await first.kubectl('wait', '--for=condition=Ready', 'node/node-2', '--timeout=5m')

  const resources = starting.move()
  return { exec, root, [Symbol.asyncDispose]: () => resources.disposeAsync() }
}

/** A watchdog removes the node when its input closes, so also if this process is killed. */
async function temporaryRoot(resources: AsyncDisposableStack): Promise<string> {
  const root = await mkdtemp(join(tmpdir(), 'keelson-node-'))
  const script = 'read -r; "$0" "$1" stop && rm -rf --one-file-system "$1"'
  const watchdog = spawn('bash', ['-c', script, CTL, root], {
    detached: true,
    stdio: ['pipe', 'ignore', 'inherit'],
  })

  const exited = once(watchdog, 'exit')
  resources.defer(async () => {
    watchdog.stdin.end()
    const [code] = await exited
    if (code !== 0) throw new Error(`cannot remove the test node in ${root}`)
  })

  return root
}

async function attach(root: string, resources: AsyncDisposableStack): Promise<TestNode> {
  const { path: directory } = resources.use(await temporaryDirectory())
  const read = (name: string) => readFile(join(root, 'etc/kubernetes', name), 'utf8')
  const forward = (address: string, port: number) => relay(root, address, port, resources)
  const access: Access = {
    server: `https://127.0.0.1:${await forward('127.0.0.1', 6443)}`,
    authority: await read('ca.crt'),
    token: (await read('tokens.csv')).split(',')[0]!,
  }

  const kubeconfig = join(directory, 'kubeconfig')
  await writeFile(kubeconfig, JSON.stringify(kubeconfigOf(access)), { mode: 0o600 })

  const ask = createAsk(access)
  return {
    ask,
    directory,
    forward,
    kubeconfig,
    root,
    server: access.server,
    kubectl: (...args) => runCommand(CTL, [root, 'kubectl', ...args]),
    exec: (...command) => runCommand(CTL, [root, 'exec', ...command]),
    run: (program, args, options) =>
      runCommand(CTL, [root, 'net', program, ...args], {
        ...options,
        env: { HOME: directory, ...options?.env },
      }),
    async apply(...items) {
      const input = JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
      // To validate a List, kubectl fetches the schemas of all CRDs, which can time out.
      const args = ['apply', '--validate=false', '--request-timeout=4m', '--filename=-']
      await runCommand(CTL, [root, 'kubectl', ...args], { input })
    },
    async serviceAddress(namespace, name) {
      const { body, status } = await ask('GET', `/api/v1/namespaces/${namespace}/services/${name}`)
      if (status !== 200) throw new Error(body.message)
      return body.spec.clusterIP
    },
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  }
}

/** Each connection crosses into the node's network through the pipes of a netcat process. */
async function relay(
  root: string,
  address: string,
  port: number,
  resources: AsyncDisposableStack,
): Promise<number> {
  const server = createServer({ noDelay: true }, (socket) => {
    const args = [root, 'net', 'busybox', 'nc', address, String(port)]
    const netcat = spawn(CTL, args, { stdio: ['pipe', 'pipe', 'ignore'] })
    socket.pipe(netcat.stdin).on('error', () => socket.destroy())
    pipeline(netcat.stdout, socket, () => netcat.kill())
    if (resources.disposed) socket.destroy()
    else resources.defer(() => void socket.destroy())
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  resources.defer(() => void server.close())
  return (server.address() as AddressInfo).port
}

function kubeconfigOf({ authority, server, token }: Access): object {
  const cluster = { server, 'certificate-authority-data': btoa(authority) }
  return {
    apiVersion: 'v1',
    kind: 'Config',
    'current-context': 'test',
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'admin' } }],
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'admin', user: { token } }],
  }
}
