/** A real SMTP server and a webhook receiver on loopback, both with TLS. */
import { once } from 'node:events'
import { createServer } from 'node:https'
import { text } from 'node:stream/consumers'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { SMTPServer } from 'smtp-server'

/** The only password that the SMTP server accepts. */
export const SMTP_PASSWORD = 'correct horse'

/** The SMTP server refuses the user "gone", and the webhook redirects the path "/moved". */
export async function startReceivers() {
  const parts = { clock: systemClock, rng: systemRng }
  const ca = await createAuthority({ name: 'test', ...parts })
  const issued = await issueServerCertificate(await loadAuthority(ca, parts), {
    commonName: 'receiver',
    dnsNames: [],
    ipAddresses: ['127.0.0.1'],
    validForMs: 86_400_000,
  })

  const tls = { cert: issued.certificatePem, key: issued.privateKeyPem }
  const mails: string[] = []
  const posts: { path: string; headers: Record<string, string>; body: string }[] = []
  const smtp = new SMTPServer({
    ...tls,
    disableReverseLookup: true,
    onAuth({ password, username }, _, done) {
      if (password === SMTP_PASSWORD) done(null, { user: username })
      else done(new Error(`wrong password ${password}`))
    },
    onMailFrom: (_, { hostNameAppearsAs }, done) =>
      done(/^[\w-]+\.[\w.-]+$/.test(hostNameAppearsAs) ? null : new Error('EHLO needs a domain')),
    onRcptTo: ({ address }, _, done) =>
      done(address.startsWith('gone@') ? new Error('no such user') : null),
    async onData(stream, _, done) {
      mails.push((await text(stream)).replaceAll('=\r\n', ''))
      done()
    },
  })

  // A client that distrusts the certificate closes the connection.
  smtp.on('error', () => undefined)

  const webhook = createServer(tls, async (request, response) => {
    if (request.url === '/moved') return response.writeHead(307, { location: '/' }).end()

    const headers = request.headers as Record<string, string>
    posts.push({ path: request.url!, headers, body: await text(request) })
    return response.writeHead(204).end()
  })

  const [smtpPort, webhookPort] = [await freePort(), await freePort()]
  await once(smtp.listen(smtpPort, '127.0.0.1'), 'listening')
  await once(webhook.listen(webhookPort, '127.0.0.1'), 'listening')
  return {
    caPem: ca.certificatePem,
    smtpUrl: `smtp://127.0.0.1:${smtpPort}`,
    webhookUrl: `https://127.0.0.1:${webhookPort}`,
    mails,
    posts,
    close() {
      smtp.close()
      webhook.close()
    },
  }
}
