import { fileURLToPath } from 'node:url'
import type { CallContext } from '@keelson/shared/grpc'
import { playScript } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { rpcMethodName } from '../authorization.ts'
import { mayCallMethod, NO_COORDINATOR, servedMethods } from '../fixture.ts'
import { RULES } from './rules.ts'

const TESTDATA = fileURLToPath(new URL('./testdata', import.meta.url))

const limited = (role: 'admin' | 'operator' | 'viewer'): CallContext['identity'] => ({
  kind: 'user',
  name: 'lee',
  role,
  tenant: 'shop',
})

it('every API method has a tenant access rule, and every such rule refers to an existing method', () => {
  const methods = [...servedMethods(NO_COORDINATOR).values()].flat()
  const names = methods.map(([{ path }]) => rpcMethodName(path))
  const unruled = names.filter((name) => !Object.hasOwn(RULES, name))
  expect(unruled, 'methods to decide about in api/tenancy/rules.ts').toEqual([])
  expect(Object.keys(RULES).filter((name) => !names.includes(name))).toEqual([])
})

it('a tenant token can call exactly the API methods that testdata/rules.txt lists for its role', async () => {
  const { actual, expected } = await playScript(TESTDATA, 'rules.txt', async () => {
    const lines: string[] = []
    for (const [service, methods] of servedMethods(NO_COORDINATOR)) {
      lines.push(service)

      for (const served of methods) {
        const who: string[] = []
        for (const role of ['admin', 'operator', 'viewer'] as const) {
          if (await mayCallMethod(served, limited(role))) who.push(role)
        }

        const name = served[0].path.slice(service.length + 2)
        lines.push(`  ${name}: ${who.join(', ') || 'nobody'}`)
      }
    }

    return lines.join('\n')
  })

  expect(actual).toBe(expected)
})
