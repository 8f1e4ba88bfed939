/** What ships for Prometheus, Grafana and their operators, beside what it speaks of. */
import { readFileSync, writeFileSync } from 'node:fs'
import { nouns } from '@keelson/cli/commands'
import { runProgram } from '@keelson/cli/program'
import { describe, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { DASHBOARDS, renderDashboard } from '../../deploy/src/dashboards/index.ts'

const DEPLOY = new URL('../../deploy/', import.meta.url)
const read = (path: string) => readFileSync(new URL(path, DEPLOY), 'utf8')

interface Rule {
  readonly alert: string
  readonly annotations: { readonly summary: string; readonly command: string }
}
const rules = parse(read('prometheus/keelson.rules.yaml')) as {
  readonly groups: readonly { readonly rules: readonly Rule[] }[]
}

const alerts = rules.groups.flatMap((group) => group.rules)

/** Checks that a generated file matches its source; `make golden` regenerates it. */
function expectCurrent(path: string, content: unknown): void {
  const isYaml = path.endsWith('.yaml')
  // How JSON is written is the formatter's business: make fmt.
  const text = isYaml ? stringify(content, { lineWidth: 100 }) : JSON.stringify(content)
  if (process.env.UPDATE_GOLDEN) writeFileSync(new URL(path, DEPLOY), text)

  expect(parse(read(path))).toEqual(JSON.parse(JSON.stringify(content)))
}

describe('dashboards', () => {
  it.each(Object.entries(DASHBOARDS))('%s.json matches its source', (name, dashboard) => {
    expectCurrent(`grafana/${name}.json`, renderDashboard(dashboard))
  })

  it('are all listed in the ConfigMap and for the Grafana operator', () => {
    const files = Object.keys(DASHBOARDS).map((name) => `${name}.json`)
    const { configMapGenerator } = parse(read('grafana/kustomization.yaml'))
    expect(configMapGenerator[0].files).toEqual(files)

    for (const file of files) {
      expect(read('kubernetes/monitoring/grafana-operator/dashboards.yaml')).toContain(file)
    }
  })
})

describe('alerts', () => {
  it('are identical in the PrometheusRule manifest', () => {
    expectCurrent('kubernetes/monitoring/rules/rules.yaml', {
      apiVersion: 'monitoring.coreos.com/v1',
      kind: 'PrometheusRule',
      metadata: { name: 'keelson' },
      spec: rules,
    })
  })

  it.each(alerts)('$alert names an existing command', async ({ annotations }) => {
    const [program, ...words] = annotations.command.replace(/\{\{.*?\}\}/g, 'x').split(' ')
    expect(program).toBe('keelson')
    const understood = new Error('it would run')
    const run = runProgram(words, {
      nouns,
      version: '',
      stdout: process.stdout,
      openSession: () => {
        throw understood
      },
    })

    await expect(run).rejects.toBe(understood)
  })

  it.each(alerts)('$alert is in the manual', ({ alert }) => {
    const manual = readFileSync(new URL('../docs/how-to/operate/monitoring.md', DEPLOY), 'utf8')
    expect(manual).toContain(`\`${alert}\``)
  })
})
