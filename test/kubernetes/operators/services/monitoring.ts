/** Two tenants' Monitoring apps, each of which watches a TCPBalancer whose backend is down. */
import { expect, it } from 'vitest'
import { addImage, HAPROXY } from '../../node/index.ts'
import { curl, eventually, list, NAMESPACE, type Tenant, testApp } from '../apps/tenant.ts'
import { installFluentBit, installMonitoringStack, simulateGrafana } from './monitoring-stack.ts'
import { startWebServer } from './stand-ins.ts'
import { APPS_VERSION, OTHER, updateTenant } from './tenants.ts'

const BOTH = [NAMESPACE, OTHER]
const DISK = { storage: '1Gi', storageClassName: 'local' }
const METRICS = { name: 'shortterm', ...DISK }
/** Stands in for Slack. Appends each message to the file that the query string names. */
const RECEIVER = 'head -c "$CONTENT_LENGTH" >>"/tmp/$QUERY_STRING"; printf ok'
const BALANCER = { replicas: 1, httpAndHttps: { endpoints: ['10.244.0.1'] } }

function specOf(namespace: string): object {
  const url = `http://receiver.default.svc/cgi-bin/run?${namespace}`
  return {
    metricsStorages: [METRICS],
    logsStorages: [{ name: 'generic', ...DISK }],
    alerta: { alerts: { slack: { url, disabledSeverity: '' } } },
  }
}

/** The tenants that a text mentions. */
function tenantsIn(text: string): string[] {
  return BOTH.filter((namespace) => text.includes(namespace))
}

export function monitoringTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'Monitoring', 'monitoring')

  const create = (namespace: string, kind: string, name: string, spec: object): Promise<void> =>
    tenant().node.apply({ apiVersion: APPS_VERSION, kind, metadata: { name, namespace }, spec })

  /** Queries the URL of one of Grafana's data sources. */
  async function query(namespace: string, source: string, path: string, text: string) {
    const { ask } = tenant().node
    const group = `/apis/grafana.integreatly.org/v1beta1/namespaces/${namespace}`
    const { body } = await ask('GET', `${group}/grafanadatasources/monitoring-${source}`)
    const url = new URL(body.spec.datasource.url + path)
    const [service, space] = url.hostname.split('.')
    const { subsets } = (await ask('GET', `/api/v1/namespaces/${space}/endpoints/${service}`)).body
    url.hostname = subsets[0].addresses[0].ip
    return curl(tenant(), '--data-urlencode', `query=${text}`, url.href)
  }

  const metrics = (namespace: string, text: string): Promise<string> =>
    query(namespace, 'metrics-shortterm', '/api/v1/query?nocache=1', text)

  const logs = (namespace: string, text: string): Promise<string> =>
    query(namespace, 'logs-generic', '/select/logsql/query', text)

  it('the monitoring app starts once the Tenant enables it', async () => {
    const { node } = tenant()
    await installMonitoringStack(node)
    await addImage(node, HAPROXY)
    await startWebServer(node, 'default', 'receiver', RECEIVER)
    await app.apply(specOf(NAMESPACE), /until the Tenant has monitoring: true/)
    await create(OTHER, 'Monitoring', 'monitoring', specOf(OTHER))

    for (const namespace of BOTH) {
      await updateTenant(node, namespace, { monitoring: true })
      await simulateGrafana(node, namespace)
      await create(namespace, 'TCPBalancer', 'edge', BALANCER)
    }

    await app.reaches(/^Ready/)
  })

  it("has the metrics of its tenant's apps, and no others", async () => {
    for (const namespace of BOTH) {
      await eventually(() => metrics(namespace, 'haproxy_backend_status')).toMatch(namespace)
    }

    for (const namespace of BOTH) {
      expect(tenantsIn(await metrics(namespace, 'up'))).toEqual([namespace])
    }
  })

  it('refuses a retention of less than a day, and a second monitoring app that would use the same stores', async () => {
    const metricsStorages = [{ ...METRICS, retentionPeriod: '12h' }]
    await expect(app.apply({ metricsStorages })).rejects.toThrow('at least one day')
    await testApp(tenant, 'Monitoring', 'copy').apply({}, /^Refused.*belongs to Monitoring/)
    await tenant().node.kubectl('delete', 'monitoring/copy', '-n', NAMESPACE)
  })

  it("has the logs of its tenant's apps, and no others", async () => {
    const { node } = tenant()
    await installFluentBit(node)

    for (const namespace of BOTH) {
      const balancer = await node.serviceAddress(namespace, 'tcp-balancer-edge-haproxy')
      await eventually(async () => {
        await curl(tenant(), `http://${balancer}`).catch(String)
        return logs(namespace, 'NOSRV')
      }).toMatch('tcp-balancer-edge')
    }

    for (const namespace of BOTH) {
      const sources = await logs(namespace, '* | uniq by (kubernetes_namespace_name)')
      expect(JSON.parse(sources)).toEqual({ kubernetes_namespace_name: namespace })
    }
  })

  it('answers no log queries at the address that descendant tenants can reach', async () => {
    const address = await tenant().node.serviceAddress(NAMESPACE, 'vlinsert-generic')
    const url = `http://${address}:9481/select/logsql/query?query=NOSRV`
    await expect(curl(tenant(), url)).rejects.toThrow('error: 400')
  })

  it("sends its tenant's alerts, and no others, to the receiver", async () => {
    const receiver = await tenant().node.serviceAddress('default', 'receiver')
    const received = (namespace: string) => curl(tenant(), `http://${receiver}/${namespace}`)
    for (const namespace of BOTH) {
      await eventually(() => received(namespace)).toMatch(`TCPBalancer ${namespace}/edge: `)
    }

    for (const namespace of BOTH) expect(tenantsIn(await received(namespace))).toEqual([namespace])
  })

  it('lists the alert in both Alertmanagers', async () => {
    const pods = await list(tenant(), 'pods', 'app.kubernetes.io/name=vmalertmanager')
    expect(pods).toHaveLength(2)

    for (const { status } of pods) {
      const alerts = () => curl(tenant(), `http://${status.podIP}:9093/api/v2/alerts`)
      await eventually(alerts).toMatch('TCPBalancer')
    }
  })

  it('keeps its data when the app is updated and its storage pods are lost', async () => {
    await tenant().node.kubectl('delete', 'tcpbalancer/edge', '-n', NAMESPACE)
    await app.apply({ metricsStorages: [{ ...METRICS, retentionPeriod: '24h' }] })

    for (const { spec } of await list(tenant(), 'pods', 'app.kubernetes.io/name=vmstorage')) {
      expect(spec.containers[0].args).toContain('-retentionPeriod=24h')
    }

    await app.killPods(encodeURI('app.kubernetes.io/name in (vmstorage,vlstorage)'))
    await eventually(() => metrics(NAMESPACE, 'haproxy_backend_status[1h]')).toMatch(NAMESPACE)
    await eventually(() => logs(NAMESPACE, 'NOSRV')).toMatch('tcp-balancer-edge')
  })

  it('deleting the app leaves nothing behind', async () => {
    await updateTenant(tenant().node, NAMESPACE, { monitoring: false })
    await app.remove()
    const claims = await list(tenant(), 'persistentvolumeclaims', '')
    expect(claims.filter(({ metadata }) => /^v[lm]storage/.test(metadata.name))).toEqual([])
  })
}
