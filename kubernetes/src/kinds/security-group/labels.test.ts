import { expect, it } from 'vitest'
import type { SecurityGroup } from './definition.ts'
import { labelChange } from './labels.ts'

const DB = { kind: 'Postgres', name: 'db' }
const group = (
  name: string,
  limits: readonly ('egress' | 'ingress')[] | undefined,
  deletionTimestamp?: string,
): SecurityGroup => ({
  metadata: { name, ...(deletionTimestamp && { deletionTimestamp }) },
  spec: { attachments: [DB] },
  ...(limits && { status: { limits } }),
})

const CHECKED = { 'keelson.io/groups-checked': '' }
const app = {
  ...CHECKED,
  'apps.cozystack.io/application.group': 'apps.cozystack.io',
  'apps.cozystack.io/application.kind': 'Postgres',
  'apps.cozystack.io/application.name': 'db',
}

const MEMBER = 'securitygroup.sdn.cozystack.io/a'
const LIMITED = 'keelson.io/limited-ingress'

it("labels a pod as a member of a security group only after the group's network policies exist", () => {
  expect(labelChange({}, DB, [group('a', ['ingress'])])).toEqual({
    ...app,
    [MEMBER]: '',
    [LIMITED]: '',
  })
  expect(labelChange({}, DB, [group('a', [])])).toEqual({ ...app, [MEMBER]: '' })

  // Without policies they would be closed to everybody.
  expect(labelChange({}, DB, [group('a', undefined)])).toEqual(app)
  expect(labelChange({}, undefined, [group('a', ['ingress'])])).toEqual(CHECKED)
})

it('removes from a pod only the labels of security groups that no longer apply to it', () => {
  const labels = { ...app, [MEMBER]: '', [LIMITED]: '', 'app.kubernetes.io/name': 'x' }
  expect(labelChange(labels, DB, [group('a', ['ingress'])])).toBeUndefined()
  const none = { [MEMBER]: null, [LIMITED]: null }
  const deleted = group('a', ['ingress'], '2026-01-01T00:00:00Z')
  const handedOver = { ...deleted, status: { ...deleted.status, attachments: [] } }
  expect(labelChange(labels, DB, [handedOver])).toEqual(none)
  expect(labelChange(labels, { ...DB, name: 'other' }, [group('a', ['ingress'])])).toMatchObject({
    ...none,
    'apps.cozystack.io/application.name': 'other',
  })
})

it('keeps the labels of an app that leaves a group until the group has handed it over', () => {
  const labels = { ...app, [MEMBER]: '', [LIMITED]: '' }
  const status = { limits: ['ingress'], attachments: [DB] } as const
  const deleted = { ...group('a', undefined, '2026-01-01T00:00:00Z'), status }
  const detached = { ...group('a', undefined), spec: {}, status }
  for (const one of [deleted, detached]) expect(labelChange({}, DB, [one])).toEqual(labels)
})
