/** The kustomize components for the Prometheus and VictoriaMetrics operators. */
import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseInvocation } from '@keelson/coordinator/config'
import { describe, expect, it } from 'vitest'
import { parse, parseAllDocuments, stringify } from 'yaml'
import { kubernetesProgram } from './programs.ts'

const DEPLOY = new URL('../../deploy/', import.meta.url)
const rules: unknown = parse(readFileSync(new URL('prometheus/keelson.rules.yaml', DEPLOY), 'utf8'))

describe('the Kubernetes monitoring components', () => {
  it.each([
    ['prometheus', 'PodMonitor', 'PrometheusRule'],
    ['victoria-metrics', 'VMPodScrape', 'VMRule'],
  ])('%s: coordinators serve the scraped endpoint', async (component, scrape, rule) => {
    using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-kustomize-'))
    const to = (path: string) => relative(directory.path, fileURLToPath(new URL(path, DEPLOY)))
    const kustomization = {
      resources: [to('kubernetes/coordinator')],
      components: [to(`kubernetes/monitoring/${component}`)],
    }

    writeFileSync(join(directory.path, 'kustomization.yaml'), stringify(kustomization))

    const kubectl = await kubernetesProgram('kubectl')
    const text = execFileSync(kubectl, ['kustomize', directory.path], { encoding: 'utf8' })
    const objects = new Map(
      parseAllDocuments(text).map((one) => [String(one.get('kind')), one.toJS()]),
    )

    const [endpoint] = objects.get(scrape).spec.podMetricsEndpoints
    const { containers } = objects.get('StatefulSet').spec.template.spec
    const { args, ports } = containers.find((one: { name: string }) => one.name === 'coordinator')
    const { containerPort } = ports.find((one: { name: string }) => one.name === endpoint.port)
    const metricsListen = `0.0.0.0:${containerPort}`
    expect(parseInvocation(args)).toMatchObject({ command: 'run', options: { metricsListen } })
    expect(JSON.stringify(endpoint)).toContain(`.keelson.svc:${containerPort}`)
    expect(objects.get('NetworkPolicy').spec.ingress[0].ports).toContainEqual({
      port: endpoint.port,
    })
    expect(objects.get(rule).spec).toEqual(rules)
  })
})
