/** oidc-provider on loopback with its own CA. Any password works. */
import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import Provider, { type ClientMetadata, type Configuration } from 'oidc-provider'
import { temporaryDirectory } from '../programs/index.ts'

/** The secret of the client "keelson". The client "public" has none. */
export const CLIENT_SECRET = 'secret-of-the-test-client'

/** For a browser, this is another site than the coordinator's 127.0.0.1. */
const HOST = '127.0.0.2'
const GROUPS: Readonly<Record<string, readonly string[]>> = {
  ada: ['ops'],
  lee: ['tenant-shop-use', 'tenant-bank-view'],
  eve: ['marketing', 'tenant-gone-admin'],
}

/** Ways in which the provider can misbehave. */
export interface Faults {
  readonly isDown?: boolean
  /** Replaces claims of ID tokens, which keep a valid signature. */
  readonly claims?: object
  readonly signingKey?: KeyObject
  /** Replaces fields of the JSON response at a path. */
  readonly fields?: Readonly<Record<string, object>>
}

export interface TestProvider extends AsyncDisposable {
  readonly issuer: string
  readonly ca: string
  /** The CLI arguments that configure it, with "ops" as the group of administrators. */
  readonly setCommand: readonly string[]
  faults: Faults
  requestCount: number
}

/** A key for ID tokens. */
export function newSigningKey(): KeyObject {
  return generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey
}

function configuration(key: KeyObject, origins: readonly string[]): Configuration {
  const client: ClientMetadata = {
    client_id: 'keelson',
    redirect_uris: origins.map((origin) => `${origin}/`),
    grant_types: ['authorization_code', 'urn:ietf:params:oauth:grant-type:device_code'],
  }

  return {
    clients: [
      { ...client, client_secret: CLIENT_SECRET },
      { ...client, client_id: 'public', token_endpoint_auth_method: 'none' },
    ],
    jwks: { keys: [key.export({ format: 'jwk' })] },
    claims: { profile: ['preferred_username'], groups: ['groups'] },
    features: { deviceFlow: { enabled: true } },
    pkce: { required: () => true },
    ttl: { AuthorizationCode: 600 },
    findAccount: (_, name) => ({
      accountId: name,
      claims: () => ({ sub: name, preferred_username: name, groups: GROUPS[name] }),
    }),
  }
}

function signAgain(jwt: string, claims: object | undefined, key: KeyObject): string {
  const [header, payload = ''] = jwt.split('.')
  const changed = { ...JSON.parse(Buffer.from(payload, 'base64url').toString()), ...claims }
  const signed = `${header}.${Buffer.from(JSON.stringify(changed)).toString('base64url')}`
  return `${signed}.${sign('sha256', Buffer.from(signed), key).toString('base64url')}`
}

/** Starts a provider that redirects to consoles at these origins. */
export async function startProvider(origins: readonly string[]): Promise<TestProvider> {
  const parts = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(await createAuthority({ ...parts, name: 'IdP' }), parts)
  const { certificatePem, privateKeyPem } = await issueServerCertificate(authority, {
    commonName: 'provider',
    dnsNames: [],
    ipAddresses: [HOST],
    validForMs: 86_400_000,
  })

  const server = createServer({ cert: certificatePem, key: privateKeyPem }).listen(0, HOST)
  await once(server, 'listening')

  const issuer = `https://${HOST}:${(server.address() as AddressInfo).port}`
  const directory = await temporaryDirectory()
  const [caFile, secretFile] = [join(directory.path, 'ca.pem'), join(directory.path, 'secret')]
  await writeFile(caFile, authority.certificatePem)
  await writeFile(secretFile, `${CLIENT_SECRET}\n`)

  const flags = `--issuer ${issuer} --issuer-ca ${caFile} --client-secret-file ${secretFile}`
  const running: TestProvider = {
    issuer,
    ca: authority.certificatePem,
    setCommand: `cluster oidc set ${flags} --client-id keelson --group ops=admin`.split(' '),
    faults: {},
    requestCount: 0,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections()
      await directory[Symbol.asyncDispose]()
    },
  }

  const key = newSigningKey()
  const provider = new Provider(issuer, configuration(key, origins))
  provider.use(async (context, next) => {
    running.requestCount++
    const { claims, fields, isDown, signingKey } = running.faults
    if (isDown) return void context.socket.destroy()

    await next()

    const body = context.body as Record<string, unknown> | undefined
    if (body?.device_code) body.interval = 1

    if (body?.id_token && (claims || signingKey)) {
      body.id_token = signAgain(String(body.id_token), claims, signingKey ?? key)
    }

    if (fields?.[context.path]) context.body = { ...body, ...fields[context.path] }
  })
  server.on('request', provider.callback())
  return running
}
