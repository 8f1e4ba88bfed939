/** Checks an app's alert rules and dashboard against the metrics that its servers export. */
import { expect } from 'vitest'
import type { TestNode } from '../../node/index.ts'
import { APPS, objectsOf } from '../../orders.ts'
import { schemalessDefinition } from '../../published-kinds.ts'
import { curl, eventually, list, NAMESPACE, type Tenant } from './tenant.ts'

const GROUP = 'operator.victoriametrics.com/v1beta1'

/** Apps turn their metrics on when these kinds exist. */
export function installMonitoringKinds(node: TestNode): Promise<void> {
  return node.apply(...['VMPodScrape', 'VMRule'].map((kind) => schemalessDefinition(GROUP, kind)))
}

/** The metrics in an app's rules and dashboard that are missing from a scrape. */
export function missingMetrics(kind: string, scraped: string, spec = {}): string[] {
  const app = APPS.find((one) => one.kind === kind)!
  const used = new Set(JSON.stringify(objectsOf(app, 'a', spec)).match(/\w+(?=\{namespace=)/g))
  used.delete('up')
  expect(used.size).toBeGreaterThan(0)
  return [...used].filter((name) => !new RegExp(`^${name}[ {]`, 'm').test(scraped))
}

/** Scrapes a named port of the pods that match a label selector. */
export async function expectMetrics(
  tenant: Tenant,
  kind: string,
  selector: string,
  port: string,
  appSpec = {},
): Promise<void> {
  await eventually(async () => {
    let scraped = ''
    for (const { spec, status } of await list(tenant, 'pods', selector)) {
      for (const { ports = [] } of spec.containers) {
        for (const { containerPort, name } of ports) {
          if (name === port) {
            scraped += await curl(tenant, `http://${status.podIP}:${containerPort}/metrics`)
          }
        }
      }
    }

    return missingMetrics(kind, scraped, appSpec)
  }).toEqual([])
}

/** Scrapes the targets of an app's VMPodScrape. */
export async function expectScrape(tenant: Tenant, kind: string, name: string): Promise<void> {
  const path = `/apis/${GROUP}/namespaces/${NAMESPACE}/vmpodscrapes/${name}`
  const { podMetricsEndpoints, selector } = (await tenant.node.ask('GET', path)).body.spec
  const labels = Object.entries(selector.matchLabels).map((pair) => pair.join('='))
  await expectMetrics(tenant, kind, labels.join(','), podMetricsEndpoints[0].port)
}
