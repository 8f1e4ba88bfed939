/** Runs KubeVirt's virt-api and virt-controller as processes, with their CRDs and webhooks. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { type Answer, type Ask, createAsk } from '../../api.ts'
import { startContainer } from '../../containers.ts'
import type { ControlPlane } from '../../control-plane.ts'
import { runCommand } from '../../node/command.ts'
import { eventually } from '../apps/tenant.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { playVirtHandler } from './virt-handler.ts'

const NAMESPACE = 'kubevirt'
const CORE = `/api/v1/namespaces/${NAMESPACE}`
const SUBRESOURCES = 'subresources.kubevirt.io'
/** As the chart of the bundle `paas-full` configures it. */
const CONFIGURATION = {
  developerConfiguration: {
    featureGates: [
      'HotplugVolumes',
      'ExpandDisks',
      'LiveMigration',
      'AutoResourceLimitsGate',
      'CPUManager',
      'GPU',
      'VMExport',
    ],
  },
  evictionStrategy: 'LiveMigrate',
  virtualMachineOptions: { disableSerialConsoleLog: {} },
  vmRolloutStrategy: 'LiveUpdate',
}

/** Writes a proxy certificate, and returns the API server's flags for aggregated APIs. */
export async function aggregationFlags(directory: string): Promise<readonly string[]> {
  const [certificate, key] = [join(directory, 'proxy.crt'), join(directory, 'proxy.key')]
  const request = 'req -x509 -noenc -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=proxy'
  await runCommand('openssl', [...request.split(' '), '-keyout', key, '-out', certificate])
  return [
    `--proxy-client-cert-file=${certificate}`,
    `--proxy-client-key-file=${key}`,
    `--requestheader-client-ca-file=${certificate}`,
    '--requestheader-allowed-names=proxy',
    '--requestheader-username-headers=X-Remote-User',
    '--requestheader-group-headers=X-Remote-Group',
    '--requestheader-extra-headers-prefix=X-Remote-Extra-',
  ]
}

/** Creates an object, and retries while its kind or webhook is not served yet. */
export async function create({ ask }: ControlPlane, path: string, object: object): Promise<void> {
  await eventually(async () => {
    const { body, status } = await ask('POST', path, object)
    return status === 201 || status === 409 || body
  }).toEqual(true)
}

/** The API server as a ServiceAccount sees it. */
export interface Account {
  readonly ask: Ask
  readonly kubeconfig: string
}

/** Issues a token for a ServiceAccount. */
export async function accountOf(
  plane: ControlPlane,
  namespace: string,
  name: string,
): Promise<Account> {
  const path = `/api/v1/namespaces/${namespace}/serviceaccounts/${name}/token`
  const { token } = (await plane.ask('POST', path, { spec: { expirationSeconds: 86_400 } })).body
    .status
  const config = JSON.parse(await readFile(plane.kubeconfig, 'utf8'))
  config.users[0].user.token = token
  const kubeconfig = join(plane.directory, `${name}.kubeconfig`)
  await writeFile(kubeconfig, JSON.stringify(config), { mode: 0o600 })
  const authority = await readFile(join(plane.directory, 'ca.crt'), 'utf8')
  return { ask: createAsk({ authority, server: plane.server, token }), kubeconfig }
}

/** The webhooks recognize KubeVirt's components by the names of their accounts. */
async function componentAccount(plane: ControlPlane, name: string): Promise<Account> {
  await create(plane, `${CORE}/serviceaccounts`, { metadata: { name } })
  await create(plane, '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings', {
    metadata: { name },
    roleRef: { kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', name, namespace: NAMESPACE }],
  })
  return accountOf(plane, NAMESPACE, name)
}

/** Creates what virt-operator would, with virt-api on a loopback port. */
async function installObjects(plane: ControlPlane, port: number): Promise<void> {
  const authority = await readFile(join(plane.directory, 'ca.crt'), 'utf8')
  const objects: Answer['body'][] = JSON.parse(
    await readFile(suppliedPart('kubevirt.json'), 'utf8'),
  )
  for (const object of objects) {
    for (const webhook of object.webhooks ?? []) {
      const url = `https://127.0.0.1:${port}${webhook.clientConfig.service.path}`
      webhook.clientConfig = { url, caBundle: btoa(authority) }
    }
    await create(plane, `/apis/${object.apiVersion}/${object.kind.toLowerCase()}s`, object)
  }
  await create(plane, '/api/v1/namespaces', { metadata: { name: NAMESPACE } })
  await create(plane, `${CORE}/configmaps`, {
    metadata: { name: 'kubevirt-ca' },
    data: { 'ca-bundle': authority },
  })
  const path = `/apis/kubevirt.io/v1/namespaces/${NAMESPACE}/kubevirts`
  await create(plane, path, {
    apiVersion: 'kubevirt.io/v1',
    kind: 'KubeVirt',
    metadata: { name: 'kubevirt' },
    spec: { configuration: CONFIGURATION },
  })
  const status = { phase: 'Deployed', defaultArchitecture: 'amd64' }
  await plane.ask('PATCH', `${path}/kubevirt/status`, { status })
  await create(plane, `${CORE}/services`, {
    metadata: { name: 'virt-api' },
    spec: { type: 'ExternalName', externalName: 'localhost' },
  })
  await create(plane, '/apis/apiregistration.k8s.io/v1/apiservices', {
    metadata: { name: `v1.${SUBRESOURCES}` },
    spec: {
      group: SUBRESOURCES,
      version: 'v1',
      groupPriorityMinimum: 1_000,
      versionPriority: 15,
      insecureSkipTLSVerify: true,
      service: { name: 'virt-api', namespace: NAMESPACE, port },
    },
  })
}

/** Starts both programs and a fake virt-handler. They log to the control plane's directory. */
export async function startKubeVirt(plane: ControlPlane): Promise<AsyncDisposable> {
  await using starting = new AsyncDisposableStack()
  const file = (name: string): string => join(plane.directory, name)
  // KubeVirt reloads its certificate on every change in that directory, so no log may be there.
  for (const name of ['server.crt', 'server.key']) await cp(file(name), file(`tls/${name}`))
  const tls = (use: string): string[] => [
    `--${use}-cert-file=${file('tls/server.crt')}`,
    `--${use}-key-file=${file('tls/server.key')}`,
  ]
  const port = await freePort()
  await installObjects(plane, port)
  for (const [name, account, flags] of [
    ['virt-api', 'kubevirt-apiserver', [`--port=${port}`, ...tls('tls'), ...tls('handler')]],
    ['virt-controller', 'kubevirt-controller', [`--port=${await freePort()}`, ...tls('prom')]],
  ] as const) {
    const { kubeconfig } = await componentAccount(plane, account)
    const container = startContainer({
      program: suppliedPart(name),
      args: ['--listen=127.0.0.1', `--kubeconfig=${kubeconfig}`, ...flags],
      environment: { TMPDIR: plane.directory },
      log: file(`${name}.log`),
    })
    starting.defer(container.stop)
  }
  await eventually(async () => (await plane.ask('GET', `/apis/${SUBRESOURCES}/v1`)).status).toEqual(
    200,
  )
  starting.use(await playVirtHandler((await componentAccount(plane, 'kubevirt-handler')).ask))
  return starting.move()
}
