import { generateKeyPairSync } from 'node:crypto'
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type AuthorityOptions, createAuthority, issueEtcdCertificate } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { createEtcdClient } from '../store/etcd/client.ts'
import { startSecureEtcd } from '../store/etcd/fixture.ts'
import { readMembership } from '../store/etcd/members.ts'
import { renewEtcdCertificate } from './etcd-certificate.ts'

function inDays(days: number): AuthorityOptions {
  return { clock: { ...systemClock, now: () => Date.now() + days * 86_400_000 }, rng: systemRng }
}

it.each([{ address: '127.0.0.1' }, { address: '192.0.2.1', withLoopback: true }])(
  'an expiring etcd certificate for $address is reported, and can be renewed while etcd keeps running',
  async (subject) => {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-etcd-tls-'))
    const file = (name: string): string => join(directory.path, name)
    const { certificatePem, privateKeyPem } = await createAuthority({
      ...inDays(-400),
      name: 'etcd',
    })

    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const keyPem = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString()
    const authorityPem = certificatePem + privateKeyPem
    const tls = {
      authorityFile: file('ca.pem'),
      certificateFile: file('member.pem'),
      keyFile: file('member.key'),
    }

    await writeFile(file('ca.key'), authorityPem)
    await writeFile(tls.authorityFile, certificatePem)
    await writeFile(tls.keyFile, keyPem)
    await writeFile(
      tls.certificateFile,
      await issueEtcdCertificate(authorityPem, { ...subject, keyPem }, inDays(-360)),
    )

    await using etcd = await startSecureEtcd(tls, tls)

    async function problem(): Promise<string | undefined> {
      const client = await createEtcdClient({ endpoints: [etcd.endpoint], tls })
      return (await readMembership(client).finally(client.close)).members[0]?.problem
    }

    const renew = (days: number): Promise<string> =>
      renewEtcdCertificate(directory.path, inDays(days))

    await expect.poll(problem).toMatch(/^its certificate expires/)
    expect(await renew(0)).toMatch(/^renewed/)
    await expect.poll(problem).toBe('')
    expect(await renew(200)).toMatch(/is valid until/)

    // Whatever this server's clock shows, its peers accept the certificate that it is left with.
    expect(await renew(-5_000)).toMatch(/is valid until/)
    await expect(renew(-20_000)).rejects.toThrow('the etcd CA is not valid')
    await expect(renew(5_000)).rejects.toThrow('the etcd CA is not valid')
    expect(await renew(1_000)).toMatch(/^renewed/)
    expect(await problem()).toBe('')
  },
)
