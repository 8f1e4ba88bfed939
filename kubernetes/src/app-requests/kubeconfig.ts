/** Issues kubeconfigs for tenants' service accounts, with tokens that expire. */
import { isIP, isIPv6 } from 'node:net'
import type { CreateKubeconfigRequest, CreateKubeconfigResponse } from '@keelson/shared/api'
import { TENANT_ADMIN_ACCOUNT } from '@keelson/shared/apps'
import { KeelsonError } from '@keelson/shared/errors'
import { checkName, isWithin, namespaceOfTenant, PLATFORM_API_SERVICE } from '@keelson/shared/model'
import { sleep, systemClock } from '@keelson/shared/runtime'
import {
  type ApiServer,
  CONFIG_MAPS,
  type KubeObject,
  type ObjectKind,
  readApiEndpoints,
  SERVICES,
} from '../api-server/index.ts'

const ACCOUNTS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'ServiceAccount',
  plural: 'serviceaccounts',
  namespaced: true,
}

/** A name in every API server's certificate, which lacks the address of a load balancer. */
const TLS_NAME = 'kubernetes.default.svc'

const DEFAULT_SECONDS = 86_400
/** The minimum of Kubernetes. */
const SHORTEST_SECONDS = 600
/** Less than the time for which the coordinator waits for an answer. */
const NAMESPACE_WAIT_MS = 15_000
const POLL_MS = 250

interface TokenRequest extends KubeObject {
  readonly spec: { readonly expirationSeconds: number }
  readonly status?: { readonly token: string; readonly expirationTimestamp: string }
}

interface RootCa extends KubeObject {
  readonly data: { readonly 'ca.crt': string }
}

interface ApiService extends KubeObject {
  readonly spec: { readonly ports: readonly { readonly port: number }[] }
  readonly status: {
    readonly loadBalancer: { readonly ingress?: readonly { readonly ip: string }[] }
  }
}

/** The fields of a kubeconfig that lead to the API server. */
interface Endpoint {
  readonly server: string
  readonly 'tls-server-name'?: string
}

/**
 * `caller` is the tenant that the caller is limited to, or empty. Raises INVALID_ARGUMENT, or
 * FAILED_PRECONDITION if Kubernetes lacks a part of the file.
 */
export async function issueKubeconfig(
  api: ApiServer,
  request: CreateKubeconfigRequest,
  caller: string,
): Promise<CreateKubeconfigResponse> {
  const namespace = namespaceOfTenant(checkName('tenant', request.tenant))
  const expirationSeconds = request.validForSeconds || DEFAULT_SECONDS
  if (expirationSeconds < SHORTEST_SECONDS) {
    throw new KeelsonError('INVALID_ARGUMENT', 'a kubeconfig must be valid for at least 10 minutes')
  }

  // The tenant's own account has more rights than a tenant's token.
  const account = caller === '' ? namespace : TENANT_ADMIN_ACCOUNT
  if (caller !== '') checkTenantRequest(request, caller)

  const endpoint = await chooseEndpoint(api, request.apiServer)
  const caPem = await awaitNamespace(api, namespace, account)
  if (request.dryRun) return { kubeconfig: '', expiresAt: undefined }

  const tokenRequest: TokenRequest = {
    apiVersion: 'authentication.k8s.io/v1',
    kind: 'TokenRequest',
    metadata: { name: account, namespace },
    spec: { expirationSeconds },
  }

  const { expirationTimestamp, token } = (await api.create(ACCOUNTS, tokenRequest, 'token')).status!

  const name = namespace
  const config = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { ...endpoint, 'certificate-authority-data': btoa(caPem) } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name, namespace } }],
    'current-context': name,
  }

  return {
    kubeconfig: `${JSON.stringify(config, null, 2)}\n`,
    expiresAt: new Date(expirationTimestamp),
  }
}

function checkTenantRequest(
  { tenant, validForSeconds }: CreateKubeconfigRequest,
  caller: string,
): void {
  if (!isWithin(tenant, caller)) {
    throw new KeelsonError('NOT_FOUND', `tenant "${tenant}" does not exist`)
  }

  // The kubeconfig outlives the revocation of the token that has asked for it.
  if (validForSeconds > DEFAULT_SECONDS) {
    throw new KeelsonError(
      'PERMISSION_DENIED',
      "a tenant's token can issue a kubeconfig for at most a day",
      {
        details: ['issue a new one when it expires, or ask a cluster administrator'],
      },
    )
  }
}

/** The requested URL, or else an address that outlives a server, or else one server's. */
async function chooseEndpoint(api: ApiServer, requested: string): Promise<Endpoint> {
  const url = URL.parse(requested)
  if (requested !== '' && url?.protocol !== 'https:') {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `the API server "${requested}" is not a URL such as https://192.0.2.1:6443`,
    )
  }

  const { name, namespace } = PLATFORM_API_SERVICE
  const service = await api.get<ApiService>(SERVICES, `${namespace}/${name}`)
  const address = service?.status.loadBalancer.ingress?.[0]?.ip
  const server = requested || (address && `https://${address}:${service.spec.ports[0]!.port}`)
  if (!server) return { server: await advertisedServer(api) }

  // On other clusters, a proxy may need the host name to route the connection.
  const keepsName = !service && !isIP(url!.hostname)
  return keepsName ? { server } : { server, 'tls-server-name': TLS_NAME }
}

/** The layer's own address for the API server usually works only inside the cluster. */
async function advertisedServer(api: ApiServer): Promise<string> {
  const {
    addresses: [address],
    port,
  } = await readApiEndpoints(api)
  if (address && port) return `https://${isIPv6(address) ? `[${address}]` : address}:${port}`

  throw new KeelsonError('FAILED_PRECONDITION', 'the Kubernetes API server advertises no address', {
    details: ['pass its URL with --api-server'],
  })
}

/** Waits for the account of a tenant that was just created, and returns the cluster's CA. */
async function awaitNamespace(api: ApiServer, namespace: string, name: string): Promise<string> {
  const deadline = systemClock.now() + NAMESPACE_WAIT_MS

  while (systemClock.now() < deadline) {
    const account = await api.get(ACCOUNTS, `${namespace}/${name}`)
    const ca = await api.get<RootCa>(CONFIG_MAPS, `${namespace}/kube-root-ca.crt`)
    if (account && ca) return ca.data['ca.crt']

    await sleep(systemClock, POLL_MS)
  }

  throw new KeelsonError('FAILED_PRECONDITION', `the namespace ${namespace} is not ready`, {
    details: ['try again, or see the cause in: kubectl get tenants --all-namespaces'],
  })
}
