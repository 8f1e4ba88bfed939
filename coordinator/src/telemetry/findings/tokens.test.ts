import type { UserToken } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import type { StateView } from '../../state/index.ts'
import { expiringTokens } from './tokens.ts'

const DAY_MS = 86_400_000
const NOW = 100 * DAY_MS
const DUE = { id: 'a', user: 'ci', role: 'admin', createdAt: 0, expiresAt: NOW + DAY_MS }

it.each([
  ['expires tomorrow', ['token/a'], [DUE]],
  ['expires in a month', [], [{ ...DUE, expiresAt: NOW + 30 * DAY_MS }]],
  ['has expired', [], [{ ...DUE, expiresAt: NOW - 1 }]],
  ['was issued for two days', [], [{ ...DUE, createdAt: NOW - DAY_MS }]],
  ['belongs to a tenant', [], [{ ...DUE, tenant: 'shop' }]],
  ['has a successor', [], [DUE, { id: 'b', user: 'ci', role: 'admin', createdAt: NOW }]],
])('a token that %s gives the findings %j', (_, subjects, tokens) => {
  const userTokens = new Map(tokens.map((token) => [token.id, token as UserToken]))
  const { cases } = expiringTokens({ userTokens } as unknown as StateView, NOW)
  expect(cases.map(({ subject }) => subject)).toEqual(subjects)
})
