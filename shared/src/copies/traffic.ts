/** The label that keeps a copy out of its source's load balancers. */

/** Load balancers ignore a VM that has this label with the value "true". */
export const NO_TRAFFIC_LABEL = 'keelson.io/no-traffic'

/** Whether load balancers may use a VM with these labels as a backend. */
export function takesTraffic(labels: Readonly<Record<string, string>>): boolean {
  return labels[NO_TRAFFIC_LABEL] !== 'true'
}
