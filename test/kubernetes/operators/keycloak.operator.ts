/** Both single sign-on flows against a real Keycloak, set up as the manual says. */
import { cp, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import type { Page } from 'playwright-core'
import { expect, it } from 'vitest'
import { newVisitor, startBrowser } from '../../console/browser.ts'
import { startPrograms } from '../../oidc/programs.ts'
import { start, temporaryDirectory, until } from '../../programs/index.ts'
import { lacksParts, suppliedPart } from './supplied-parts.ts'

const SECRET = 'secret-of-the-test-client'
const PASSWORD = 'password-of-the-test-users'
const GROUP_OF = { ada: 'ops', lee: 'tenant-shop-use' }

function realmFor(origin: string): object {
  const mapper = {
    name: 'groups',
    protocol: 'openid-connect',
    protocolMapper: 'oidc-group-membership-mapper',
    config: { 'claim.name': 'groups', 'full.path': 'true', 'id.token.claim': 'true' },
  }

  const client = {
    clientId: 'keelson',
    secret: SECRET,
    redirectUris: [`${origin}/`],
    protocolMappers: [mapper],
    attributes: {
      'oauth2.device.authorization.grant.enabled': 'true',
      'pkce.code.challenge.method': 'S256',
    },
  }

  const users = Object.entries(GROUP_OF).map(([username, group]) => ({
    username,
    enabled: true,
    email: `${username}@example.com`,
    firstName: username,
    lastName: 'Test',
    groups: [group],
    credentials: [{ type: 'password', value: PASSWORD }],
  }))

  const groups = Object.values(GROUP_OF).map((name) => ({ name }))
  return { realm: 'main', enabled: true, clients: [client], groups, users }
}

async function authenticate(page: Page, user: string): Promise<void> {
  await page.locator('#username').fill(user)
  await page.locator('#password').fill(PASSWORD)
  await page.locator('#kc-login').click()
}

it.skipIf(lacksParts('Keycloak', 'keycloak'))('signs in to the console and the CLI', async () => {
  await using programs = await startPrograms()
  await using directory = await temporaryDirectory()
  const home = join(directory.path, 'keycloak')
  await cp(suppliedPart('keycloak'), home, { recursive: true, dereference: true })
  await mkdir(join(home, 'data/import'), { recursive: true })
  await writeFile(join(home, 'data/import/main.json'), JSON.stringify(realmFor(programs.origin)))

  const port = await freePort()
  const flags = ['start-dev', '--import-realm', '--http-host=127.0.0.1', `--http-port=${port}`]
  const keycloak = start(join(home, 'bin/kc.sh'), flags, {
    JAVA_OPTS_APPEND: '-XX:TieredStopAtLevel=1',
  })

  await using _running = { [Symbol.asyncDispose]: () => keycloak.stop() }
  const issuer = `http://127.0.0.1:${port}/realms/main`
  await until('Keycloak', () =>
    fetch(issuer).then(
      ({ ok }) => ok || undefined,
      () => undefined,
    ),
  )

  const secretFile = join(directory.path, 'secret')
  await writeFile(secretFile, SECRET)

  const client = ['--issuer', issuer, '--client-id', 'keelson', '--client-secret-file', secretFile]
  await programs.keelson('cluster', 'oidc', 'set', ...client, '--group', 'ops=admin')
  await programs.keelson('tenant', 'create', 'shop')

  await using browser = await startBrowser()
  const page = await (await newVisitor(browser)).newPage()
  await page.goto(programs.origin)
  await page.getByRole('button', { name: 'single sign-on' }).click()
  await authenticate(page, 'ada')
  expect(await page.locator('#top .user[title=admin]').textContent()).toBe('oidc:ada')

  await programs.login(async (link) => {
    const device = await (await newVisitor(browser)).newPage()
    await device.goto(link)
    await authenticate(device, 'lee')
    await device.getByRole('button', { name: 'Yes' }).click()
  })

  const identity = JSON.parse(await programs.keelson('whoami', '-o', 'json'))
  expect(identity).toMatchObject({ user: 'oidc:lee', role: 'ROLE_OPERATOR', tenant: 'shop' })
})
