/**
 * A real Kubernetes control plane on loopback: etcd, API server, controllers and scheduler. Nodes
 * come from the suite or from kwok, which reports every pod as running.
 */
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { execute } from '../e2e/cluster.ts'
import { type Program, start, temporaryDirectory, until } from '../programs/index.ts'
import { type Ask, createAsk } from './api.ts'
import { writeControlPlaneFiles } from './control-plane-files.ts'
import { kubernetesProgram } from './programs.ts'

/** A process of the control plane. */
export type Part = keyof ReturnType<typeof flagsOf>

/** What may differ. */
export interface ControlPlaneOptions {
  /** Starts kwok for the nodes that have the annotation `kwok.x-k8s.io/node: fake`. */
  readonly kwok?: boolean
  /** Where the scheduler asks for `/filter` and `/prioritize`: "http://127.0.0.1:1234". */
  readonly schedulerExtender?: string
}

export interface ControlPlane extends AsyncDisposable {
  /** Goes with the control plane; in `<part>.log` is what a part has said. */
  readonly directory: string
  /** "https://127.0.0.1:PORT"; hosts of the lab find the same port at 10.0.2.2. */
  readonly server: string
  /** File that leads an admin to the API server. */
  readonly kubeconfig: string
  /** Asks the API server as an admin. */
  readonly ask: Ask
  /** What kubectl prints for an admin; raises what it complains of. */
  kubectl(...args: readonly string[]): Promise<string>
  /** Makes objects, or changes them into what is given. */
  apply(...objects: readonly object[]): Promise<void>
  /** `kill -9`; the returned function starts the part again. */
  kill(part: Part): Promise<() => void>
}

/** Starts everything, and waits until pods can be made. */
export async function startControlPlane({
  kwok = false,
  schedulerExtender,
}: ControlPlaneOptions = {}): Promise<ControlPlane> {
  const temporary = await temporaryDirectory()
  const { path: directory } = temporary
  const [etcdPort, port] = [await freePort(), await freePort()]
  const server = `https://127.0.0.1:${port}`
  const ask = createAsk(await writeControlPlaneFiles(directory, server, schedulerExtender))
  const kubectlCache = join(directory, 'kubectl')
  await mkdir(kubectlCache)

  const kubeconfig = join(directory, 'kubeconfig')
  const kubectlProgram = await kubernetesProgram('kubectl')
  const flags = flagsOf(directory, etcdPort, port)
  const running = new Map<Part, Program>()

  /** Parts that are started again when they end by themselves: some give up without a server. */
  const kept = new Map<Part, () => void>()
  const keeper = setInterval(() => {
    for (const [part, restart] of kept) {
      if (!running.get(part)?.running) restart()
    }
  }, 1_000)

  async function prepare(part: Part): Promise<() => void> {
    const program = part === 'etcd' ? '/usr/bin/etcd' : await kubernetesProgram(part)
    const stages = part === 'kwok' ? ['--config', join(dirname(program), 'kwok.yaml')] : []
    const command = [program, ...flags[part], ...stages]
    const log = join(directory, `${part}.log`)
    return () =>
      void running.set(part, start('/bin/bash', ['-c', 'exec "$@" 2>>"$0"', log, ...command]))
  }

  const controlPlane: ControlPlane = {
    ask,
    directory,
    kubeconfig,
    server,
    async kubectl(...args) {
      // It keeps files of its own in its home, which it makes if there is none.
      const environment = { HOME: directory, KUBECONFIG: kubeconfig, KUBECACHEDIR: kubectlCache }
      // Else it gives a busy server 32 s to put its OpenAPI document together.
      const ran = await execute(kubectlProgram, ['--request-timeout=4m', ...args], environment)
      if (ran.code === 0) return ran.stdout
      throw new Error(`kubectl ${args.join(' ')}: ${ran.stderr.trim()}`)
    },
    async apply(...items) {
      const file = join(directory, `${crypto.randomUUID()}.json`)
      await writeFile(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
      await controlPlane.kubectl('apply', '--filename', file)
    },
    async kill(part) {
      const restart = await prepare(part)
      kept.delete(part)
      await running.get(part)?.stop('SIGKILL')

      return () => {
        restart()
        kept.set(part, restart)
      }
    },
    async [Symbol.asyncDispose]() {
      clearInterval(keeper)
      await Promise.all([...running.values()].map((program) => program.stop('SIGKILL')))
      await temporary[Symbol.asyncDispose]()
    },
  }

  /** The API server exits if etcd does not answer within 20 s, which a busy machine can exceed. */
  const isEtcdHealthy = () =>
    fetch(`http://127.0.0.1:${etcdPort}/health`).then(
      ({ ok }) => ok,
      () => false,
    )

  const isServed = (path: string) =>
    ask('GET', path).then(
      ({ status }) => status === 200,
      () => false,
    )

  /** Starts a part, and waits until etcd is healthy or the API server has what is at `path`. */
  async function begin(part: Part, path = '/readyz'): Promise<void> {
    const startPart = await prepare(part)
    startPart()

    await until(part, async () => {
      const isReady = await (part === 'etcd' ? isEtcdHealthy() : isServed(path))
      if (isReady) return true
      if (running.get(part)?.running) return undefined

      const log = await readFile(join(directory, `${part}.log`), 'utf8')
      throw new Error(`${part} has ended: ${log.slice(-2_000)}`)
    })
  }

  try {
    await begin('etcd')
    await begin('kube-apiserver')

    // Without an account there are no pods.
    const account = '/api/v1/namespaces/default/serviceaccounts/default'
    await begin('kube-controller-manager', account)
    await begin('kube-scheduler')
    if (kwok) await begin('kwok')
    return controlPlane
  } catch (error) {
    await controlPlane[Symbol.asyncDispose]()
    throw error
  }
}

function flagsOf(directory: string, etcdPort: number, port: number) {
  const path = (name: string) => join(directory, name)
  const etcd = `http://127.0.0.1:${etcdPort}`
  return {
    etcd: [
      '--data-dir',
      path('etcd'),
      '--unsafe-no-fsync',
      '--log-level',
      'warn',
      '--listen-client-urls',
      etcd,
      '--advertise-client-urls',
      etcd,
      '--listen-peer-urls',
      'http://127.0.0.1:0',
    ],
    'kube-apiserver': [
      // On a busy machine, the first OpenAPI document takes longer than the default minute.
      '--request-timeout=4m',
      '--etcd-servers',
      etcd,
      '--bind-address',
      '127.0.0.1',
      '--secure-port',
      `${port}`,
      '--advertise-address',
      '127.0.0.1',
      '--endpoint-reconciler-type',
      'none',
      '--tls-cert-file',
      path('server.crt'),
      '--tls-private-key-file',
      path('server.key'),
      // The server reloads it when a test writes its own CA there.
      '--client-ca-file',
      path('clients.crt'),
      '--token-auth-file',
      path('tokens.csv'),
      '--authorization-mode',
      'Node,RBAC',
      '--service-account-issuer',
      'https://kubernetes.default.svc',
      '--service-account-key-file',
      path('accounts.key'),
      '--service-account-signing-key-file',
      path('accounts.key'),
      '--service-cluster-ip-range',
      '10.96.0.0/16',
      '--allow-privileged',
      // Lists that come as watches end with the progress of etcd, which Debian's does not tell.
      '--feature-gates',
      'WatchList=false',
    ],
    'kube-controller-manager': [
      '--kubeconfig',
      path('kubeconfig'),
      '--leader-elect=false',
      '--secure-port',
      '0',
      '--root-ca-file',
      path('ca.crt'),
      '--use-service-account-credentials',
      '--service-account-private-key-file',
      path('accounts.key'),
    ],
    'kube-scheduler': [
      '--config',
      path('scheduler.yaml'),
      '--secure-port',
      '0',
      // A pod whose event was lost with a killed server is looked at again after this time.
      '--pod-max-in-unschedulable-pods-duration',
      '10s',
    ],
    kwok: [
      '--kubeconfig',
      path('kubeconfig'),
      '--node-lease-duration-seconds',
      '40',
      '--manage-nodes-with-annotation-selector',
      'kwok.x-k8s.io/node=fake',
    ],
  }
}
