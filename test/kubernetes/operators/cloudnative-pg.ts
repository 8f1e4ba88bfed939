/**
 * CloudNativePG's own operator. kwok only says of its servers that they run, so what the operator
 * asks them is answered here, each at the loopback address of its pod.
 */
import { copyFile, mkdir, symlink } from 'node:fs/promises'
import { createServer, type Server } from 'node:https'
import { join } from 'node:path'
import { startContainer } from '../containers.ts'
import type { ControlPlane } from '../control-plane.ts'
import { operatorProgram } from '../programs.ts'
import { publishedKinds, versionOf } from '../published-kinds.ts'

const GROUP = '/apis/postgresql.cnpg.io/v1'
/** Where the operator asks a server how it is. */
const PORT = 8000
const PERIOD_MS = 500

interface Pod {
  readonly metadata: {
    readonly name: string
    readonly namespace: string
    readonly labels: Readonly<Record<string, string>>
    readonly uid: string
  }
  readonly status: { readonly podIP?: string }
}

/** Pods on this host get loopback addresses; it may have had none before. */
export async function giveLoopbackAddresses({ kubectl }: ControlPlane, node: string) {
  const podCIDR = '127.128.0.0/24'
  const patch = JSON.stringify({ spec: { podCIDR, podCIDRs: [podCIDR] } })
  await kubectl('patch', 'node', node, '--patch', patch)
}

/** Starts the operator and answers for its servers. */
export async function startCloudNativePg(kubernetes: ControlPlane): Promise<AsyncDisposable> {
  const { directory, kubeconfig, kubectl } = kubernetes
  const program = await operatorProgram(versionOf('cloudnative-pg'), 'cmd/manager')
  await kubectl('apply', '--server-side', ...(await publishedKinds('cloudnative-pg')))
  const own = join(directory, 'cloudnative-pg')
  // It offers itself to its servers as what it finds below the directory that it is started in.
  await mkdir(join(own, 'operator'), { recursive: true })
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch
  await symlink(program, join(own, 'operator', `manager_${architecture}`))
  await copyFile(join(directory, 'server.crt'), join(own, 'apiserver.crt'))
  await copyFile(join(directory, 'server.key'), join(own, 'apiserver.key'))
  const operator = startContainer({
    program: '/usr/bin/env',
    args: [
      `--chdir=${own}`,
      program,
      'controller',
      '--metrics-bind-address',
      '127.0.0.1:0',
      '--webhook-port',
      '0',
    ],
    environment: {
      KUBECONFIG: kubeconfig,
      OPERATOR_NAMESPACE: 'default',
      PLUGIN_SOCKET_DIR: own,
      WEBHOOK_CERT_DIR: own,
      MANAGE_WEBHOOK_CONFIGURATIONS: 'false',
    },
    log: join(directory, 'cloudnative-pg.log'),
  })
  const servers = answerForServers(kubernetes)
  return {
    async [Symbol.asyncDispose]() {
      servers[Symbol.dispose]()
      await operator.stop()
    },
  }
}

function answerForServers({ ask }: ControlPlane): Disposable {
  const answering = new Map<string, Server>()

  const clusterOf = ({ metadata: { labels, namespace } }: Pod) =>
    `${GROUP}/namespaces/${namespace}/clusters/${labels['cnpg.io/cluster']}`

  /** What a server without any change to tell says of itself. */
  async function stateOf(pod: Pod) {
    const { status } = (await ask('GET', clusterOf(pod))).body
    const [program] = status.availableArchitectures ?? []
    const isPrimary = status.currentPrimary === pod.metadata.name
    const at = '0/3000000'
    return {
      isPrimary,
      isWalReceiverActive: !isPrimary,
      isArchivingWAL: true,
      timeLineID: 1,
      ...(isPrimary ? { currentLsn: at } : { receivedLsn: at, replayLsn: at }),
      systemID: '7000000000000000001',
      sessionID: pod.metadata.uid,
      // Another program would be replaced by the operator's own.
      executableHash: program?.hash,
      instanceArch: program?.goArch,
    }
  }

  async function answerFor(pod: Pod, address: string): Promise<void> {
    const { labels, namespace, uid } = pod.metadata
    const secret = `${labels['cnpg.io/cluster']}-server`
    const { data } = (await ask('GET', `/api/v1/namespaces/${namespace}/secrets/${secret}`)).body
    const [cert, key] = ['tls.crt', 'tls.key'].map((name) => Buffer.from(data[name], 'base64'))
    const server = createServer({ cert, key }, async ({ url }, response) => {
      response.end(url === '/pg/status' ? JSON.stringify(await stateOf(pod)) : 'OK')
    })
    answering.set(uid, server.listen(PORT, address))
  }

  async function look(): Promise<void> {
    const selector = 'labelSelector=cnpg.io/podRole=instance'
    const pods = (await ask('GET', `/api/v1/pods?${selector}`)).body.items as Pod[]
    for (const pod of pods) {
      const { podIP = '' } = pod.status
      if (!podIP.startsWith('127.') || answering.has(pod.metadata.uid)) continue
      await answerFor(pod, podIP)
    }
    // The server that is to lead says itself when it does.
    for (const { metadata, status = {} } of (await ask('GET', `${GROUP}/clusters`)).body.items) {
      const { currentPrimary, targetPrimary } = status
      const leads = pods.some(({ metadata: { name } }) => name === targetPrimary)
      if (!leads || currentPrimary === targetPrimary) continue
      const path = `${GROUP}/namespaces/${metadata.namespace}/clusters/${metadata.name}/status`
      const currentPrimaryTimestamp = new Date().toISOString()
      await ask('PATCH', path, {
        status: { currentPrimary: targetPrimary, currentPrimaryTimestamp },
      })
    }
  }

  let isLooking = false
  const timer = setInterval(async () => {
    if (isLooking) return
    isLooking = true
    // What is not there yet is there at the next look.
    await look().catch(() => undefined)
    isLooking = false
  }, PERIOD_MS)
  return {
    [Symbol.dispose]() {
      clearInterval(timer)
      for (const server of answering.values()) {
        server.close()
        server.closeAllConnections()
      }
    },
  }
}
