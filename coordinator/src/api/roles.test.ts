/**
 * Every method is called by everybody, without a coordinator behind it: who gets as far as needing
 * one may call it.
 */
import { fileURLToPath } from 'node:url'
import type { CallContext } from '@keelson/shared/grpc'
import type { Role } from '@keelson/shared/model'
import { playScript, type ScriptHandler } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { type Call, type Method, mayCallMethod, NO_COORDINATOR, servedMethods } from './fixture.ts'

const TESTDATA = fileURLToPath(new URL('./testdata', import.meta.url))

const user = (role: Role) => ({ kind: 'user', name: 'ada', role }) as const
const CALLERS: Readonly<Record<string, CallContext['identity']>> = {
  admin: user('admin'),
  operator: user('operator'),
  kubernetes: user('kubernetes'),
  fencer: user('fencer'),
  viewer: user('viewer'),
  host: { kind: 'node', node: 'n1' },
  coordinator: { kind: 'coordinator' },
  anybody: { kind: 'anonymous' },
}

const table: ScriptHandler = async () => {
  const lines: string[] = []
  for (const [service, methods] of servedMethods(NO_COORDINATOR)) {
    lines.push(service)

    for (const served of methods) {
      const who: string[] = []
      for (const [name, identity] of Object.entries(CALLERS)) {
        if (await mayCallMethod(served, identity)) who.push(name)
      }

      const name = served[0].path.slice(service.length + 2)
      lines.push(`  ${name}: ${who.join(', ') || 'nobody yet'}`)
    }
  }

  return lines.join('\n')
}

it('every API method allows exactly the roles that testdata/roles.txt lists for it', async () => {
  const { actual, expected } = await playScript(TESTDATA, 'roles.txt', table)
  expect(actual).toBe(expected)
})

it('the Kubernetes layer may change only the labels that it owns', async () => {
  const [[method, call]] = servedMethods(NO_COORDINATOR).get('keelson.v1.ResourceService') as [
    [Method, Call],
  ]

  const change = (role: Role, label: string) => {
    const request = { kind: 'node', name: 'n1', setLabels: {}, removeLabels: [label] }
    const context = { identity: user(role), method: method.path } as CallContext
    return expect(call(request, context)).rejects
  }

  await change('kubernetes', 'rack').toThrow(
    'kubernetes "ada" may not change label "rack": only labels under csi.keelson.io/ are allowed',
  )
  await change('kubernetes', 'csi.keelson.io/pods').toThrow('no coordinator')
  await change('admin', 'rack').toThrow('no coordinator')
})
