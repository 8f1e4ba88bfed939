/** The alert reference, from the Prometheus rules. */
import { parse } from 'yaml'
import { readText } from '../markdown.ts'
import { code, escapeText, fenced, type Page, table } from './page.ts'

const SOURCE = 'deploy/prometheus/keelson.rules.yaml'

interface Rule {
  readonly alert: string
  readonly expr: string
  readonly for?: string
  readonly labels: { readonly severity: string }
  readonly annotations: { readonly summary: string; readonly command: string }
}

export function alertsPage(): Page {
  const { groups } = parse(readText(SOURCE)) as { groups: { rules: Rule[] }[] }
  return {
    path: 'alerts.md',
    title: 'Alerts',
    source: SOURCE,
    blocks: [
      'See [monitoring](../how-to/operate/monitoring.md#alerts) for how to load these rules and respond to each alert.',
      ...groups.flatMap(({ rules }) => rules).flatMap(alertSection),
    ],
  }
}

function alertSection({ alert, annotations, expr, for: delay = '0s', labels }: Rule): string[] {
  return [
    `## ${alert}`,
    escapeText(withPlaceholders(annotations.summary)),
    table(
      ['Severity', 'Fires after', 'First command'],
      [[labels.severity, delay, code(withPlaceholders(annotations.command))]],
    ),
    fenced('promql', expr),
  ]
}

/** Turns "{{ $labels.node }}" into "<node>". */
function withPlaceholders(template: string): string {
  return template.replace(/\{\{[^}]*?\$(?:labels\.)?(\w+).*?\}\}/g, '<$1>')
}
