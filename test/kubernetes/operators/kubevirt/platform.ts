/** Two test nodes with KubeVirt, CDI and Keelson, a tenant, and a web server with a guest image. */
import { existsSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { makeGuestImage } from '../../../../agent/src/vms/testing/guest-image.ts'
import { installTools } from '../../../suites/packages.ts'
import { startContainer } from '../../containers.ts'
import {
  CTL,
  joinSecondNode,
  NODE_NAME,
  runCommand,
  startNode,
  type WorkerNode,
} from '../../node/index.ts'
import { createTenant, NAMESPACE, type Tenant } from '../apps/tenant.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { addCdiImages, addKubeVirtImages } from './images.ts'
import { installKubeVirtAndCdi } from './install.ts'
import { type Keelson, startKeelson } from './keelson.ts'

const WEB_SERVER = '10.244.0.1:8080'
/** The guest of the libvirt tests, as qcow2. */
export const IMAGE_URL = `http://${WEB_SERVER}/guest.qcow2`

/** The running platform. `ask` calls the API server as the tenant. */
export interface Platform extends Tenant, AsyncDisposable {
  readonly second: WorkerNode
  readonly keelson: Keelson
  /** Runs virtctl in the tenant's namespace. */
  virtctl(user: 'admin' | 'tenant', ...args: readonly string[]): Promise<string>
}

/** Starts it, or what is missing of it on a kept node. */
export async function startPlatform(): Promise<Platform> {
  installTools(['test/machines'])
  await using starting = new AsyncDisposableStack()
  const node = starting.use(await startNode())
  const second = starting.use(await joinSecondNode(node))
  const nodes = new Map([
    [NODE_NAME, node],
    ['node-2', second],
  ])

  for (const one of nodes.values()) {
    await addKubeVirtImages(one)
    await addCdiImages(one)
  }

  await installKubeVirtAndCdi(node)

  const site = join(node.root, 'var/www')
  if (!existsSync(join(site, 'guest.qcow2'))) {
    await mkdir(site, { recursive: true })
    await runCommand('qemu-img', ['convert', '-Oqcow2', makeGuestImage(site), 'guest.qcow2'], {
      cwd: site,
    })
  }

  const args = [node.root, 'net', 'busybox', 'httpd', '-f', '-p', WEB_SERVER, '-h', site]
  starting.defer(startContainer({ program: CTL, args, environment: {}, log: '/dev/null' }).stop)

  const keelson = starting.use(await startKeelson(node, nodes))
  const tenant = await createTenant(node)
  const kubeconfigs = {
    admin: join(node.root, 'etc/kubernetes/kubeconfig.yaml'),
    tenant: await tenantKubeconfig(tenant),
  }

  const resources = starting.move()
  return {
    ...tenant,
    keelson,
    second,
    virtctl: (user, ...args) =>
      node.run(suppliedPart('kubevirt/usr/bin/virtctl'), [
        ...args,
        `--kubeconfig=${kubeconfigs[user]}`,
        `--namespace=${NAMESPACE}`,
      ]),
    [Symbol.asyncDispose]: () => resources.disposeAsync(),
  }
}

/** Writes a kubeconfig that works in the node's network, and returns its path. */
async function tenantKubeconfig({ node }: Tenant): Promise<string> {
  const config = JSON.parse(await readFile(node.kubeconfig, 'utf8'))
  const token = await node.kubectl('create', 'token', NAMESPACE, '-n', NAMESPACE, '--duration=6h')
  config.users[0].user.token = token.trim()
  config.clusters[0].cluster.server = 'https://127.0.0.1:6443'

  const path = join(node.directory, 'tenant.kubeconfig')
  await writeFile(path, JSON.stringify(config), { mode: 0o600 })
  return path
}
