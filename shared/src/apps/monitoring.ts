/**
 * Builds alert rules and a Grafana dashboard from the `monitoring` section of an app definition.
 */
import { createHash } from 'node:crypto'
import { IS_OPTIONAL, UPDATE_POLICY } from './annotations.ts'

interface Alert {
  readonly expr: string
  readonly summary: string
  readonly for?: string
  readonly severity?: string
}

/** The rendered section. In a query, `$app` stands for the label matchers of the app's series. */
export interface Monitoring {
  /** The `job` label of the app's series. */
  readonly job: string
  readonly alerts?: Readonly<Record<string, Alert>>
  readonly panels?: Readonly<Record<string, { readonly expr: string; readonly unit?: string }>>
}

export interface MonitoredApp {
  readonly kind: string
  readonly name: string
  readonly namespace: string
  /** Name of the generated objects. */
  readonly objectName: string
  /** Namespace of the Monitoring app that serves the tenant. */
  readonly grafana: string | undefined
}

const DOWN: Alert = {
  expr: 'up{$app} == 0 or absent(up{$app})',
  summary: 'a server is down or exports no metrics',
  for: '10m',
  severity: 'critical',
}

const PANEL = { w: 12, h: 8 }

/** The objects by ID. */
export function monitoringObjects(section: Monitoring, app: MonitoredApp): [string, object][] {
  const matchers = `namespace="${app.namespace}",job="${section.job}"`
  const query = (expr: string) => expr.replaceAll('$app', matchers)
  const objects: [string, object][] = [['keelson:alerts', alertRules(section, app, query)]]
  if (app.grafana) objects.push(['keelson:dashboard', dashboard(section, app, query)])
  return objects
}

function alertRules({ alerts }: Monitoring, app: MonitoredApp, query: (expr: string) => string) {
  const rules = Object.entries({ Down: DOWN, ...alerts }).map(([name, alert]) => ({
    alert: `${app.kind}${name}`,
    expr: query(alert.expr),
    for: alert.for ?? '5m',
    labels: { severity: alert.severity ?? 'warning', namespace: app.namespace, app: app.name },
    annotations: { summary: `${app.kind} ${app.namespace}/${app.name}: ${alert.summary}` },
  }))

  return {
    apiVersion: 'operator.victoriametrics.com/v1beta1',
    kind: 'VMRule',
    metadata: { name: app.objectName, annotations: { [IS_OPTIONAL]: 'true' } },
    spec: { groups: [{ name: app.objectName, rules }] },
  }
}

function dashboard({ panels }: Monitoring, app: MonitoredApp, query: (expr: string) => string) {
  const title = `${app.kind} ${app.namespace}/${app.name}`
  const all = { 'Servers up': { expr: 'sum(up{$app})', unit: 'short' }, ...panels }
  const model = {
    title,
    uid: createHash('sha256').update(title).digest('hex').slice(0, 32),
    schemaVersion: 39,
    time: { from: 'now-6h', to: 'now' },
    panels: Object.entries(all).map(([heading, { expr, unit = 'short' }], index) => ({
      id: index + 1,
      type: 'timeseries',
      title: heading,
      gridPos: { ...PANEL, x: (index % 2) * PANEL.w, y: Math.floor(index / 2) * PANEL.h },
      fieldConfig: { defaults: { unit } },
      targets: [{ refId: 'A', expr: query(expr), legendFormat: '__auto' }],
    })),
  }

  return {
    apiVersion: 'grafana.integreatly.org/v1beta1',
    kind: 'GrafanaDashboard',
    metadata: {
      name: app.objectName,
      annotations: { [IS_OPTIONAL]: 'true', [UPDATE_POLICY]: 'replace' },
    },
    spec: {
      allowCrossNamespaceImport: true,
      instanceSelector: { matchLabels: { 'keelson.io/monitoring': app.grafana } },
      json: JSON.stringify(model),
    },
  }
}
