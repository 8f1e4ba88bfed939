/** Sources of the dashboards in `deploy/grafana`. `make golden` and `make fmt` write them. */
import { coordinator } from './coordinator.ts'
import type { Dashboard } from './dashboard.ts'
import { nodeDashboard } from './host.ts'
import { nodesDashboard } from './hosts.ts'
import { logs } from './logs.ts'
import { placement } from './placement.ts'
import { tenants } from './tenants.ts'
import { volumes } from './volumes.ts'

export { renderDashboard } from './dashboard.ts'

/** Every dashboard by the name of its file. */
export const DASHBOARDS: Readonly<Record<string, Dashboard>> = {
  coordinator,
  host: nodeDashboard,
  hosts: nodesDashboard,
  logs,
  placement,
  tenants,
  volumes,
}
