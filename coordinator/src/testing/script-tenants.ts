/**
 * Golden script verbs for tenants. Amounts look like
 * `cpu=4,memory=8GiB,storage=100GiB,storage/gold=10GiB`:
 *
 *     tenant create shop --quota storage=100GiB [--classes gold] [--hosts rack=a]
 *         [--isolation Host] [--dry-run]
 *     tenant update | delete shop
 *     tenant make                            creates the root tenant
 *     grant shop --enforced storage=10GiB --used storage=2GiB
 *     hold shop storage=5GiB                 holds this amount for ten minutes
 *     usage count | usage                    daily usage
 */
import {
  type IsolationLevel,
  parentTenant,
  parseSize,
  type TenantSpec,
} from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import { admitTenantSpec, meteredTenants, missingTenants, usageRows } from '../kinds/index.ts'
import { type Amounts, amountsOf, amountsToResources } from '../state/index.ts'
import { list, pairs, submit, type Verb } from './script-tools.ts'
import type { World } from './world.ts'

export const TENANT_VERBS: Readonly<Record<string, Verb>> = {
  'tenant create': (world, command, [name = '']) =>
    submit(world, 'CreateTenant', name, {
      name,
      labels: pairs(list(command.flag('labels'))),
      dryRun: command.has('dry-run'),
      spec: specOf(command, name),
    }),
  'tenant update': (world, command, [name = '']) =>
    submit(world, 'UpdateTenant', name, {
      name,
      setLabels: {},
      removeLabels: [],
      expectedResourceVersion: 0,
      spec: specOf(command, name),
    }),
  'tenant delete': (world, _command, [name = '']) =>
    submit(world, 'DeleteTenant', name, { name, force: false }),
  'tenant make'(world) {
    const tenants = missingTenants(world.state).map((name) => ({
      name,
      uid: world.stamp(name).uid,
    }))

    return submit(world, 'MakeTenants', 'tenants', { tenants })
  },
  grant(world, { flag }, [tenant = '']) {
    const [enforced, used] = [flag('enforced'), flag('used')].map(resources)
    const command = { tenant, enforced: enforced!, used: used! }
    const { limits } = world.decide({
      type: 'GrantQuota',
      stamp: world.stamp(tenant),
      ...command,
    }).outcome

    return `limits ${words(amountsOf(limits!))}`
  },
  hold(world, _command, [tenant = '', text = '']) {
    const [[key, amount] = ['', 0]] = amountsOf(resources(text))
    return submit(world, 'HoldBackQuota', tenant, { tenant, key, amount, forMs: 600_000 })
  },
  'usage count': (world) =>
    submit(world, 'RecordTenantUsage', 'use', { tenants: meteredTenants(world.state) }),
  usage: (world) => showUsage(world),
}

function specOf({ flag }: ScriptCommand, name: string): TenantSpec {
  const isolationLevel = flag('isolation') as IsolationLevel | undefined
  return admitTenantSpec(name, {
    parent: parentTenant(name),
    quota: resources(flag('quota')),
    nodeSelector: flag('hosts') ?? '',
    ...(isolationLevel && { isolationLevel }),
    allowedStorageClasses: list(flag('classes')),
  })
}

const KEYS: Readonly<Record<string, string>> = {
  cpu: 'cpuMillis',
  memory: 'memoryBytes',
  storage: 'storageBytes',
  snapshots: 'snapshotBytes',
  machines: 'virtualMachines',
}

function resources(text: string | undefined) {
  const amounts = Object.entries(pairs(list(text))).map(([word, amount]) => {
    const [key = '', name] = word.split('/')
    const bytes = /i?B$/.test(amount)
    const number = bytes ? parseSize(amount) : Number(amount) * (key === 'cpu' ? 1000 : 1)
    if (key === 'storage' && name) return [`classStorageBytes/${name}`, number] as const
    return [KEYS[key] ?? word, number] as const
  })

  return amountsToResources(new Map(amounts))
}

function words(amounts: Amounts): string {
  return [...amounts].map(([key, amount]) => `${key}=${amount}`).join(' ') || 'nothing'
}

function showUsage({ state }: World): string {
  const rows = usageRows(state, { fromDay: '', toDay: '9999', includesTenant: () => true })
  return [...rows].map((row) => JSON.stringify(row)).join('\n') || 'none'
}
