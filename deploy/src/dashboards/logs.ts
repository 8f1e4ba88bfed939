/** The Grafana dashboard for logs. */

import type { Dashboard } from './dashboard.ts'
import { lines, logsPanel as linesOfLogs } from './panels.ts'

/** As `deploy/opentelemetry/keelson.yaml` labels them. */
const CHOSEN =
  '{service_namespace="keelson",service_name=~"$process"} | severity_text=~"$level" | host_name=~"$host.*"'

const count = (by: string) => `sum by (${by}) (count_over_time(${CHOSEN} [$__auto]))`

/** Logs in Loki. */
export const logs: Dashboard = {
  uid: 'keelson-logs',
  title: 'logs',
  description: 'Logs of agents, coordinators and the Kubernetes layer.',
  source: 'loki',
  choices: {
    process: {
      title: 'Process',
      isMany: true,
      query: 'label_values({service_namespace="keelson"}, service_name)',
    },
    level: {
      title: 'Level',
      options: { 'warnings and errors': 'warn|error|fatal', errors: 'error|fatal', all: '.+' },
    },
    host: { title: 'Node name prefix', typed: true },
  },
  rows: [
    [
      6,
      lines('Lines by level', { '{{severity_text}}': count('severity_text') }, { isStacked: true }),
      lines('Lines by process', { '{{service_name}}': count('service_name') }, { isStacked: true }),
      lines('Nodes with the most log lines', { '{{host_name}}': `topk(5, ${count('host_name')})` }),
    ],
    [
      20,
      linesOfLogs(
        'Lines',
        `${CHOSEN} | json message="msg", error="err.message" | line_format "{{.host_name}} {{.service_name}}: {{.message}} {{.error}}"`,
      ),
    ],
  ],
}
