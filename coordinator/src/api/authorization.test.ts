import type { CallContext } from '@keelson/shared/grpc'
import { describe, expect, it } from 'vitest'
import { requireAgentCaller, requireReadAccess, requireWriteAccess } from './authorization.ts'

type Identity = CallContext['identity']

const method = '/keelson.v1.VolumeService/CreateVolume'
const as = (identity: Identity) => ({ identity, method }) as CallContext

const ADMIN: Identity = { kind: 'user', name: 'ada', role: 'admin' }
const VIEWER: Identity = { kind: 'user', name: 'ben', role: 'viewer' }
const NODE: Identity = { kind: 'node', node: 'n1' }
const ANONYMOUS: Identity = { kind: 'anonymous' }

describe('authorization', () => {
  const allowed: [name: string, call: () => unknown, result: unknown][] = [
    ['an admin may write', () => requireWriteAccess(as(ADMIN)), 'user/ada'],
    ['an admin may read', () => requireReadAccess(as(ADMIN)), undefined],
    ['a viewer may read', () => requireReadAccess(as(VIEWER)), undefined],
    ['a node may call as its own agent', () => requireAgentCaller(as(NODE)), 'n1'],
  ]

  it.each(allowed)('%s', (_name, call, result) => {
    expect(call()).toBe(result)
  })

  const refused: [name: string, call: () => unknown, code: string, message: string][] = [
    [
      'a viewer may not write',
      () => requireWriteAccess(as(VIEWER)),
      'PERMISSION_DENIED',
      'viewer "ben" may not call CreateVolume: it needs the role admin or kubernetes',
    ],
    [
      'a node may not write',
      () => requireWriteAccess(as(NODE)),
      'PERMISSION_DENIED',
      'node "n1" may not call CreateVolume: it needs the role admin or kubernetes',
    ],
    ['a node may not read', () => requireReadAccess(as(NODE)), 'PERMISSION_DENIED', 'a user token'],
    [
      'a user may not call as an agent',
      () => requireAgentCaller(as(ADMIN)),
      'PERMISSION_DENIED',
      'valid node certificate',
    ],
    [
      'an anonymous caller may not write',
      () => requireWriteAccess(as(ANONYMOUS)),
      'UNAUTHENTICATED',
      'needs the role admin',
    ],
    [
      'an anonymous caller may not read',
      () => requireReadAccess(as(ANONYMOUS)),
      'UNAUTHENTICATED',
      'needs a user token',
    ],
    [
      'an anonymous caller may not call as an agent',
      () => requireAgentCaller(as(ANONYMOUS)),
      'UNAUTHENTICATED',
      'valid node certificate',
    ],
  ]

  it.each(refused)('%s', (_name, call, code, message) => {
    expect(call).toThrow(expect.objectContaining({ code }))
    expect(call).toThrow(message)
  })
})
