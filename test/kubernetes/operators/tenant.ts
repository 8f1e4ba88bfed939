/** Creates an app as a tenant, and waits for its status. */
import { expect } from 'vitest'
import { until } from '../../programs/index.ts'
import type { Driver } from '../driver.ts'

/** Namespace of the tenant. */
export const SPACE = 'tenant-shop'
/** Only what hangs takes as long. */
const PATIENCE_MS = 600_000

/** Who orders one app. */
export interface Tenant {
  /** What kubectl prints in the tenant's namespace. */
  kubectl(...args: readonly string[]): Promise<string>
  /** Orders the app, or changes the order. */
  order(spec: object): Promise<void>
  /** Waits until kubectl prints what is expected; without arguments it gets the app. */
  shows(expected: RegExp, ...args: readonly string[]): Promise<void>
}

/** Makes the tenant; returns when the kind of the app is known. */
export async function createTenant(
  { kubernetes }: Driver,
  kind: string,
  name: string,
): Promise<Tenant> {
  const app = ['get', `${kind.toLowerCase()}.apps.cozystack.io`, name, '--no-headers']
  const tenant: Tenant = {
    kubectl: (...args) => kubernetes.kubectl(...args, '--namespace', SPACE),
    order: (spec) =>
      kubernetes.apply({
        apiVersion: 'apps.cozystack.io/v1alpha1',
        kind,
        spec,
        metadata: { name, namespace: SPACE },
      }),
    async shows(expected, ...args) {
      let text = ''

      const look = async () => {
        text = await tenant
          .kubectl(...(args.length > 0 ? args : app))
          .catch((error) => error.message)

        return expected.test(text) || undefined
      }

      await until(String(expected), look, PATIENCE_MS).catch(({ message }) =>
        expect.fail(`${message}; it shows ${text}`),
      )
    },
  }

  await kubernetes.kubectl('create', 'namespace', SPACE)

  // Before its kind is there, the answer is another.
  await tenant.shows(/NotFound/)
  return tenant
}
