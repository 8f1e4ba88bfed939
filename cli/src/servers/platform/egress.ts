/**
 * A node has one setting for its way out: containerd's proxy variables, and the system's CAs.
 * Helm reads them on the node, and Flux gets a copy.
 */
import { sameData } from '@keelson/shared/model'
import type { Session } from '../../verb/index.ts'
import { type NamedHost, runOn, waitFor } from '../host/index.ts'
import { applyObjects } from './install.ts'
import { KUBECTL } from './layout.ts'
import { CONTAINERD_ENVIRONMENT } from './remote-tools.ts'
import type { PlatformPlan, PlatformServer } from './survey.ts'

const FLUX_NAMESPACE = 'cozy-fluxcd'

/** The keys of each Secret that bundles/platform.yaml gives to Flux's source controller. */
type EgressSecrets = Readonly<Record<string, Readonly<Record<string, string>>>>

/** Reads the node's proxy variables and CAs. */
async function readEgress(
  server: NamedHost,
  { serviceSubnet }: Pick<PlatformPlan, 'serviceSubnet'>,
): Promise<EgressSecrets> {
  const variables = await runOn(
    server,
    `unset HTTP_PROXY http_proxy HTTPS_PROXY https_proxy NO_PROXY no_proxy
    ${CONTAINERD_ENVIRONMENT}
    printf '=%s\\n' "\${HTTP_PROXY:-\${http_proxy-}}" "\${HTTPS_PROXY:-\${https_proxy-}}" "\${NO_PROXY:-\${no_proxy-}}"`,
  )

  const [HTTP_PROXY = '', HTTPS_PROXY = '', exempt = ''] = variables
    .split('\n')
    .map((line) => line.slice(1))

  // The controller reaches the API server at a Service's address.
  const NO_PROXY = [exempt, serviceSubnet, '.svc'].filter(Boolean).join(',')

  // A server that uses only an HTTP mirror need not have ca-certificates.
  const bundle = '/etc/ssl/certs/ca-certificates.crt'
  const authorities = await runOn(server, `[ ! -e ${bundle} ] || cat ${bundle}`)

  return {
    'keelson-proxy': { HTTP_PROXY, HTTPS_PROXY, NO_PROXY },
    'keelson-authorities': { 'node.crt': authorities },
  }
}

/** Copies the node's proxy and CAs for Flux, and restarts its source controller if they changed. */
export async function shareEgressWithFlux(
  session: Session,
  server: PlatformServer,
  plan: Pick<PlatformPlan, 'serviceSubnet'>,
): Promise<void> {
  const secrets = Object.entries(await readEgress(server, plan)).map(([name, values]) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name },
    data: Object.fromEntries(
      Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
    ),
  }))

  const kubectl = (args: string): Promise<string> =>
    waitFor(session, 'the API server', () =>
      runOn(server, `${KUBECTL} -n ${FLUX_NAMESPACE} ${args}`),
    )

  const names = secrets.map(({ metadata }) => metadata.name).join(' ')
  const stored = await kubectl(`get secret ${names} --ignore-not-found -o json`)
  const { items = [] }: { items?: { data: unknown }[] } = JSON.parse(stored || '{}')
  if (secrets.every(({ data }, index) => sameData(data, items[index]?.data))) return

  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: FLUX_NAMESPACE } }
  await applyObjects(session, server, FLUX_NAMESPACE, [namespace, ...secrets])

  // It reads both only when it starts.
  await kubectl('delete pod -l app=source-controller --wait=false')
}
