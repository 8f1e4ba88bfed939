import { hash } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { expect, it } from 'vitest'
import type { Session } from '../../verb/index.ts'
import { fetchDownloads, resolvePins } from './downloads.ts'
import { INTERMEDIATE_RELEASES, PINS } from './pins.ts'

it('accepts downloads from a mirror only if their checksums match, and downloads a cached file again only if it is damaged', async () => {
  const requested: string[] = []
  await using server = createServer(({ url = '' }, response) => {
    requested.push(url)
    response.end(basename(url))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const mirror = `http://127.0.0.1:${(server.address() as AddressInfo).port}`

  await using home = await mkdtempDisposable(join(tmpdir(), 'keelson-'))
  const terminal = {
    directory: home.path,
    homeDirectory: home.path,
    env: {},
    signal: new AbortController().signal,
  }

  const session = { terminal, progress: { show: () => undefined } } as unknown as Session
  const fetchWith = (checksums?: string) =>
    fetchDownloads(session, { checksums, from: undefined, mirror })

  await expect(fetchWith()).rejects.toMatchObject({
    details: PINS.map(({ sha256 }) => expect.stringContaining(`not ${sha256}`)),
  })

  const lines = PINS.map(({ url }) => `${hash('sha256', basename(url))} *./${basename(url)}\r\n`)
  await writeFile(join(home.path, 'sums'), `\ufeff${lines.join('')}`)

  const { file } = (await fetchWith('sums')).programs[0]!

  await writeFile(file, 'damaged')
  requested.length = 0
  await fetchWith('sums')
  expect(requested).toEqual([PINS[0]!.url.replace('https:/', '')])
  expect(await readFile(file, 'utf8')).toBe('kubeadm')
})

it('tells the checksum of an intermediate kubeadm from that of the newest by its directory', async () => {
  await using home = await mkdtempDisposable(join(tmpdir(), 'keelson-'))
  const [newest, passed] = ['a', 'b'].map((digit) => digit.repeat(64))
  const sums = `${newest}  files/v1.36.8/kubeadm\n${passed}  files/v1.35.12/kubeadm\n`
  await writeFile(join(home.path, 'sums'), sums)

  const session = { terminal: { directory: home.path } } as unknown as Session
  const pins = await resolvePins(session, { checksums: 'sums' }, INTERMEDIATE_RELEASES)

  expect(pins.filter(({ url }) => url.endsWith('/kubeadm'))).toMatchObject([
    { name: 'kubeadm', sha256: newest },
    { name: 'v1.35.12/kubeadm', sha256: passed },
  ])
})

it("asks the workstation's proxy, and names every file that it lacks", async () => {
  const requested: string[] = []
  await using proxy = createServer(({ url = '' }, response) => {
    requested.push(url)
    response.writeHead(404).end()
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')

  await using home = await mkdtempDisposable(join(tmpdir(), 'keelson-'))
  const address = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const terminal = {
    homeDirectory: home.path,
    env: { http_proxy: address },
    signal: new AbortController().signal,
  }

  // Only a request to a proxy has the whole URL.
  const mirror = `${address}/mirror`
  const session = { terminal, progress: { show: () => undefined } } as unknown as Session
  await expect(fetchDownloads(session, { mirror })).rejects.toMatchObject({
    details: PINS.map(() => expect.stringMatching(/answers 404 .* check the mirror/)),
  })
  expect(requested).toEqual(PINS.map(({ url }) => url.replace('https:/', mirror)))
})
