/** Pods that stand in for a tenant's VMs. Each serves its own name over HTTP. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { type Answer, createAsk } from '../../api.ts'
import { eventually, type Tenant } from '../apps/tenant.ts'

/** The annotation that lists a pod's Multus networks. */
export const NETWORKS = 'k8s.v1.cni.cncf.io/networks'
const SERVER = 'hostname >/tmp/index.html; exec httpd -f -p 8080 -h /tmp'

/** A running pod. */
export interface Host {
  readonly podAddress: string
  /** The name of the host that answers at an address. */
  fetch(address: string): Promise<string>
  /** Whether an address answers one of two pings. */
  ping(address: string): Promise<boolean>
  /** The number of pings that have reached its kernel, answered or not. */
  pingsReceived(): Promise<number>
  remove(): Promise<void>
}

/** Creates the pod with the rights of a controller, as KubeVirt does. Returns the API's answer. */
export async function requestHost(
  { namespace, node }: Tenant,
  name: string,
  annotations: object,
): Promise<Answer> {
  // Kubernetes binds this account to a role that may create pods.
  const accounts = '/api/v1/namespaces/kube-system/serviceaccounts'
  await node.ask('POST', accounts, { metadata: { name: 'job-controller' } })

  const { token } = (await node.ask('POST', `${accounts}/job-controller/token`, {})).body.status
  const authority = await readFile(join(node.root, 'etc/kubernetes/ca.crt'), 'utf8')
  const ask = createAsk({ authority, server: node.server, token })
  return ask('POST', `/api/v1/namespaces/${namespace}/pods`, {
    metadata: { annotations, name },
    spec: {
      containers: [{ name, image: 'busybox', command: ['sh', '-c', SERVER] }],
      terminationGracePeriodSeconds: 1,
    },
  })
}

/** Starts a host and waits until it runs. */
export async function startHost(
  tenant: Tenant,
  name: string,
  annotations: object = {},
): Promise<Host> {
  const { namespace, node } = tenant
  const { body, status } = await requestHost(tenant, name, annotations)
  expect(status, body.message).toBe(201)

  const path = `/api/v1/namespaces/${namespace}/pods/${name}`
  const pod = (): Promise<Answer> => node.ask('GET', path)
  await eventually(async () => (await pod()).body.status.phase).toEqual('Running')

  const run = async (script: string): Promise<string> =>
    (await node.kubectl('exec', '-n', namespace, name, '--', 'sh', '-c', script)).trim()

  return {
    podAddress: (await pod()).body.status.podIP,
    fetch: (address) => run(`timeout 10 wget -qO- 'http://${address}:8080'`),
    ping: async (address) => (await run(`ping -c2 -W2 ${address} || true`)).includes('bytes from'),
    async pingsReceived() {
      const table = await run('grep ^Icmp: /proc/net/snmp')
      const [names, values] = table.split('\n').map((line) => line.split(' '))
      return Number(values![names!.indexOf('InEchos')])
    },
    async remove() {
      await node.ask('DELETE', path)
      await eventually(async () => (await pod()).status).toEqual(404)
    },
  }
}
