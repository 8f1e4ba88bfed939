import { mkdir, mkdtempDisposable, rmdir, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { openVmRecordStore } from './records.ts'

it('a missing or corrupt VM record reads as empty, but an I/O error is thrown and the next read tries the file again', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-test-'))
  const records = openVmRecordStore(directory.path)
  const file = join(directory.path, 'web.json')
  await writeFile(join(directory.path, 'corrupt.json'), '{')
  await mkdir(file)

  expect(await records.read('missing')).toEqual({})
  expect(await records.read('corrupt')).toEqual({})
  await expect(records.read('web')).rejects.toMatchObject({ code: 'EISDIR' })

  await rmdir(file)
  await writeFile(file, '{ "hasLeft": true }')
  expect(await records.read('web')).toEqual({ hasLeft: true })
})
