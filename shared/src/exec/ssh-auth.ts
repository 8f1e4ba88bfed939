/** Offers credentials to an SSH server in OpenSSH's order: ssh-agent, key files, passwords. */
import type Ssh2 from 'ssh2'
import type { AnyAuthMethod, BaseAgent, ParsedKey, SignCallback, SigningRequestOptions } from 'ssh2'

/** A private key file, or the public half of a key in ssh-agent. */
export interface SshIdentity {
  readonly path: string
  readonly content: string
}

/** A question for a password or passphrase. */
export interface SecretRequest {
  readonly question: string
  /** Requests with the same ID may share an answer. Absent for one-time codes. */
  readonly id?: string
  /** Whether the previous answer was wrong. */
  readonly isRetry: boolean
}

/** What a login may use. */
export interface SshCredentials {
  readonly identities: readonly SshIdentity[]
  /** Socket of the user's ssh-agent. */
  readonly agentSocket?: string | undefined
  /** Offers only those of the agent's keys that are among `identities`. */
  readonly identitiesOnly?: boolean
  /** The methods that may follow the keys. */
  readonly promptMethods?: readonly ('password' | 'keyboard-interactive')[]
  /** Absent without a terminal. An empty answer gives up. */
  readonly askSecret?: ((request: SecretRequest) => Promise<string>) | undefined
}

/** One login. */
export interface Authentication extends SshCredentials {
  readonly ssh2: typeof Ssh2
  readonly username: string
  /** Such as "admin@n1". */
  readonly account: string
  /** Whether the server currently accepts this method. */
  isAccepted(method: string): boolean
  /** Receives the reason why a credential could not be used. */
  note(text: string): void
}

type Sign = (data: Buffer, options: SigningRequestOptions, done: SignCallback) => void

const ATTEMPTS = 3
const OPENSSH_KEY = /BEGIN OPENSSH PRIVATE KEY-----([^-]+)/

/** Yields each method after the previous one was not enough, so it asks only when needed. */
export async function* authMethods(login: Authentication): AsyncGenerator<AnyAuthMethod> {
  // The answer to this lists the server's methods.
  yield { type: 'none', username: login.username }

  for await (const method of keyMethods(login)) {
    if (!login.isAccepted('publickey')) break

    yield method
  }

  // A key may have been the first of two factors, but ssh2 drops that answer for an agent's keys.
  if (login.askSecret && !login.promptMethods?.some(login.isAccepted)) {
    yield { type: 'none', username: login.username }
  }

  yield* promptMethods(login)
}

async function* keyMethods(login: Authentication): AsyncGenerator<AnyAuthMethod> {
  const { agentSocket, identities, ssh2, username } = login
  const files = identities.map((file) => ({ file, publicKey: publicKeyOf(ssh2, file) }))
  const isConfigured = (key: ParsedKey): boolean =>
    files.some(({ publicKey }) => isSameKey(key, publicKey))

  const agent = agentSocket ? ssh2.createAgent(agentSocket) : undefined
  const loaded = agent ? await listAgentKeys(login, agent) : []

  // Servers allow only a few attempts, so the configured keys come first.
  const others = login.identitiesOnly ? [] : loaded.filter((key) => !isConfigured(key))
  for (const key of [...loaded.filter(isConfigured), ...others]) {
    yield offer(login, key, (data, options, done) => agent!.sign(key, data, options, done))
  }

  for (const { file, publicKey } of files) {
    if (loaded.some((key) => isSameKey(key, publicKey))) continue

    if (publicKey) {
      yield offer(login, publicKey, (data, { hash }, done) => {
        unlock(login, file).then(
          (key) => (key ? done(null, key.sign(data, hash)) : done(new Error('no private key'))),
          done,
        )
      })
    } else {
      const key = await unlock(login, file)
      if (key) yield { type: 'publickey', username, key }
    }
  }
}

function isSameKey(one: ParsedKey, other: ParsedKey | undefined): boolean {
  return other !== undefined && one.getPublicSSH().equals(other.getPublicSSH())
}

function listAgentKeys(
  { agentSocket, note }: Authentication,
  agent: BaseAgent,
): Promise<ParsedKey[]> {
  return new Promise((resolve) =>
    agent.getIdentities((error, keys = []) => {
      if (error) note(`the ssh-agent at ${agentSocket} does not answer`)

      resolve(keys as ParsedKey[])
    }),
  )
}

/** ssh2 asks an agent to sign only after the server has accepted the public key. */
function offer({ ssh2, username }: Authentication, key: ParsedKey, sign: Sign): AnyAuthMethod {
  const agent: BaseAgent = Object.assign(Object.create(ssh2.BaseAgent.prototype), {
    getIdentities: (done: (error: null, keys: ParsedKey[]) => void) => done(null, [key]),
    sign: (_key: ParsedKey, ...request: Parameters<Sign>) => sign(...request),
  })

  return { type: 'agent', username, agent }
}

/** Undefined if only the passphrase reveals it, as in the PEM format. */
function publicKeyOf(ssh2: typeof Ssh2, { content }: SshIdentity): ParsedKey | undefined {
  const key = ssh2.utils.parseKey(embeddedPublicKey(content) ?? content)
  return key instanceof Error ? undefined : key
}

/** OpenSSH's format has it in clear, after the cipher, the KDF, its options and the key count. */
function embeddedPublicKey(content: string): Buffer | undefined {
  const body = Buffer.from(OPENSSH_KEY.exec(content)?.[1] ?? '', 'base64')
  let at = 'openssh-key-v1\0'.length

  try {
    for (let field = 0; field < 3; field++) at += 4 + body.readUInt32BE(at)
    return body.subarray(at + 8, at + 8 + body.readUInt32BE(at + 4))
  } catch {
    return undefined
  }
}

async function unlock(
  { askSecret, note, ssh2 }: Authentication,
  { content, path }: SshIdentity,
): Promise<ParsedKey | undefined> {
  const plain = ssh2.utils.parseKey(content)
  if (!(plain instanceof Error)) {
    if (plain.isPrivateKey()) return plain

    note(`${path} is a public key, and ssh-agent lacks its private key`)
    return undefined
  }

  if (!plain.message.includes('passphrase')) {
    note(`${path} is not an Ed25519, ECDSA or RSA key in OpenSSH or PEM format (${plain.message})`)
    return undefined
  }

  if (!askSecret) {
    note(`${path} needs its passphrase; use a terminal, or run: ssh-add ${path}`)
    return undefined
  }

  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    const passphrase = await askSecret({
      question: `Passphrase for ${path}: `,
      id: path,
      isRetry: attempt > 0,
    })
    if (passphrase === '') break

    const key = ssh2.utils.parseKey(content, passphrase)
    if (!(key instanceof Error)) return key
  }

  note(`the passphrase for ${path} was wrong`)
  return undefined
}

async function* promptMethods(login: Authentication): AsyncGenerator<AnyAuthMethod> {
  const { account, askSecret, isAccepted, note, username } = login
  const type = login.promptMethods?.find(isAccepted)
  if (!type || !askSecret) return

  const answerAll = async (prompts: readonly { prompt: string }[]): Promise<string[]> => {
    const answers: string[] = []
    for (const { prompt } of prompts) {
      // The server chooses the text, so it must not be able to hide who is asking.
      const question = `(${account}) ${prompt.replace(/\p{Cc}/gu, ' ')}`
      answers.push(await askSecret({ question, isRetry: false }))
    }

    return answers
  }

  for (let attempt = 0; attempt < ATTEMPTS && isAccepted(type); attempt++) {
    if (type === 'password') {
      const password = await askSecret({
        question: `Password for ${account}: `,
        id: account,
        isRetry: attempt > 0,
      })
      if (password === '') return

      yield { type, username, password }
    } else {
      yield {
        type,
        username,
        prompt: (_name, _instructions, _language, prompts, finish) =>
          answerAll(prompts).then(finish, () => finish([])),
      }
    }
  }

  note('the password was rejected')
}
