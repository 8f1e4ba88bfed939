import { APP_KIND, APP_NAME } from '@keelson/shared/apps'
import { expect, it } from 'vitest'
import { watchPendingAddresses } from './load-balancers.ts'

const APP = {
  metadata: { name: 'db', namespace: 'tenant-a', uid: '1' },
  status: { services: ['db-primary'] },
}

const spec = { type: 'LoadBalancer' }

it.each([
  ["is listed in the app's status", { name: 'db-primary' }, 1],
  ["has the app's labels", { labels: { [APP_KIND]: 'MariaDB', [APP_NAME]: 'db' } }, 1],
  ['is owned by the app', { ownerReferences: [{ uid: '1' }] }, 1],
  ['is of another kind of app', { labels: { [APP_KIND]: 'Redis', [APP_NAME]: 'db' } }, 0],
  ['is of another tenant', { name: 'db-primary', namespace: 'tenant-b' }, 0],
])(
  "warns about a missing load balancer address only for an app's own Services (case: the Service %s)",
  async (_, fields, count) => {
    const services = new Map<string, object>()
    const listeners: ((key: string) => void)[] = []
    const mirror = { all: () => services, onChange: listeners.push.bind(listeners) }
    const context = { objects: () => mirror as never }
    const addresses = watchPendingAddresses(context, 'MariaDB', () => new Map([['db', APP]]))
    const notified: string[] = []
    addresses.onChange((key) => notified.push(key))

    const warningsAfter = (service: object): Promise<readonly string[]> => {
      services.set('key', { metadata: { name: 'x', namespace: 'tenant-a', ...fields }, ...service })
      listeners[0]!('key')
      return addresses.warningsOf(APP)
    }

    expect(await warningsAfter({ spec })).toHaveLength(count)

    const status = { loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } }
    expect(await warningsAfter({ spec, status })).toEqual([])
    expect(await warningsAfter({ spec: { ...spec, externalIPs: ['192.0.2.1'] } })).toEqual([])
    expect(notified).toHaveLength(2 * count)
  },
)
