import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { runCli } from '../../app/index.ts'
import { createTestTerminal } from '../../testing/index.ts'

const POSTGRES = fileURLToPath(new URL('../../../../bundles/apps/postgres.yaml', import.meta.url))

let directory: string
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-app-'))
  const order = (fields: string) =>
    `apiVersion: apps.cozystack.io/v1alpha1\r\nkind: Postgres\r\nmetadata: { name: db }\r\nspec: ${fields}\r\n`

  await writeFile(join(directory, 'db.yaml'), order('{ replicas: 3, users: { ann: {} } }'))
  await writeFile(join(directory, 'odd.yaml'), order('{ replicsa: 3, tls: {} }'))
  await writeFile(join(directory, 'app.yaml'), 'kind: Cache\nobjects: {}\nreddy: true\n')
})
afterAll(() => rm(directory, { recursive: true }))

/** Without a coordinator, and without a file that names one. */
async function app(...words: string[]) {
  const terminal = createTestTerminal({ directory, homeDirectory: directory })
  const code = await runCli(['app', ...words], terminal)
  return { code, ...terminal.output }
}

it('"app verify" accepts valid files, and names the errors in invalid files', async () => {
  const right = await app('verify', POSTGRES, 'db.yaml')
  expect(right).toMatchObject({ code: 0, stdout: 'app Postgres is valid\nPostgres db is valid\n' })

  const odd = await app('verify', POSTGRES, 'odd.yaml')
  expect(odd.code).toBe(2)
  expect(odd.stderr).toContain('spec.replicsa is not known; did you mean "replicas"?')
  expect(odd.stderr).toContain('spec.tls does nothing')
  expect((await app('verify', 'app.yaml')).stderr).toContain('app.yaml:3:8: reddy: is not known')
  expect((await app('verify', 'db.yaml')).stderr).toContain(
    'none of the files defines app Postgres',
  )
})

it('"app render" prints the objects of an app, and names the missing value of an object that cannot be rendered yet', async () => {
  const { code, stdout } = await app('render', POSTGRES, 'db.yaml')
  expect([code, stdout]).toEqual([0, expect.stringContaining('instances: 3')])
  expect(stdout).toContain('# ca waits for live.operatorCa.data["ca.crt"]')
  expect((await app('test', POSTGRES)).stdout).toMatch(/app Postgres generates \d+ objects/)
})
