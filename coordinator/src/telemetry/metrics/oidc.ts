/** Prometheus metrics of single sign-on. */
import { activeOidcSessions, type StateView } from '../../state/index.ts'
import { gauge, type Metric } from './exposition.ts'

/** Metrics of single sign-on. */
export function oidcMetrics(state: StateView, now: number): readonly Metric[] {
  const value = activeOidcSessions(state, now).length
  return [gauge('oidc_sessions', 'Active single sign-on sessions.', [{ labels: {}, value }])]
}
