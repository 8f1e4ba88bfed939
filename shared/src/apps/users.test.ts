import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { loadApp, type Rendered } from './index.ts'

/** Renders specs in turn, as the layer does when an app changes. */
function history(file: string, ...specs: Record<string, unknown>[]): Rendered[] {
  const url = new URL(`../../../bundles/apps/${file}.yaml`, import.meta.url)
  const app = loadApp(readFileSync(url, 'utf8'), file)
  let last: Rendered | undefined
  return specs.map((spec) => {
    last = app.render({
      name: 'a',
      namespace: 'tenant-shop',
      spec,
      live: Object.fromEntries(last?.objects ?? []),
      passwords: last?.passwords ?? {},
      previousUsers: last?.users ?? [],
    })

    return last
  })
}

const ANN = { users: { ann: {} } }

it.each([
  ['postgres', 'cluster'],
  ['ferretdb', 'database'],
])(
  'the %s app disables the login of a removed user, unless the user name is reserved',
  (file, id) => {
    const users = { ann: { password: 'given' }, pg_monitor: {} }
    const [, , later] = history(file, { users }, {}, {})
    const roles = [{ name: 'ann', login: false, disablePassword: true }]
    expect(later!.objects.get(id)).toMatchObject({ spec: { managed: { roles } } })
  },
)

it('a MongoDB user loses its roles when it is removed from the spec or is listed in no database', () => {
  const databases = { shop: { roles: { admin: ['ann'] } } }
  const [, later] = history('mongodb', { ...ANN, databases }, { users: { bob: {} }, databases })
  const roles = [{ db: 'keelson-no-access' }]
  const { name } = later!.objects.get('locked')!.metadata
  const users = [
    { name: 'bob', roles },
    { name: 'ann', roles, passwordSecretRef: { name } },
  ]

  expect(later!.objects.get('cluster')).toMatchObject({ spec: { users } })
  expect(later!.secrets).not.toContain(name)
})

it('keeps authentication on when the last NATS user is removed', () => {
  const hasAccounts = history('nats', {}, ANN, {}, {}).map(({ objects }) => {
    const data = objects.get('config')!.data as Record<string, string>
    return 'accounts' in JSON.parse(atob(data['nats.conf']!))
  })

  expect(hasAccounts).toEqual([false, true, true, true])
})

it("a user who is removed and added again gets a new password, but MariaDB's root password is kept", () => {
  const spec = { users: { ann: {}, root: {} } }
  const [first, , last] = history('mariadb', spec, {}, spec)
  expect(last!.passwords.ann).not.toBe(first!.passwords.ann)
  expect(last!.passwords.root).toBe(first!.passwords.root)
})

it('a password is stored under a valid Secret key, even for user names such as "a b" and "toString"', () => {
  const [rendered] = history('vpn', { users: { 'a b': {}, toString: {} } })
  expect(Object.entries(rendered!.passwords)).toEqual([
    [expect.stringMatching(/^-[0-9a-f]+$/), expect.stringMatching(/^\w{20}$/)],
    ['toString', expect.stringMatching(/^\w{20}$/)],
  ])
})
