import { expect, it } from 'vitest'
import { logOutput } from './log-outputs.ts'

it.each([
  ['db-1_tenant-shop_postgres', true],
  ['db-1_tenant-shop-dev_postgres', true],
  ['db-1_tenant-shopping_postgres', false],
  ['db-1_tenant-root_postgres', false],
  ['tenant-shop_tenant-bank_tenant-shop', false],
])(
  "tenant-shop receives only the logs of its own and its descendants' namespaces (log file: %s, received: %s)",
  (file, expected) => {
    const pattern = /Match_Regex (.+)/.exec(logOutput('tenant-shop'))![1]!
    expect(new RegExp(pattern).test(`kube.var.log.containers.${file}-0a1b.log`)).toBe(expected)
  },
)
