import { mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { openAddressBook } from './address-book.ts'

it('the address book remembers learned coordinator addresses after a restart, unless they are invalid or already configured', () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-addresses-'))
  const path = join(directory.path, 'coordinators')
  writeFileSync(path, '\uFEFFb:1\r\nunix:/x:1\r\nc:0\r\nc:65536\r\n[::1]:1\r\n')

  const book = openAddressBook(['a:1'], path)
  expect(book.learned()).toEqual(['b:1', '[::1]:1'])
  book.learn(['a:1', 'd:1'])
  expect(openAddressBook(['a:1'], path).learned()).toEqual(['d:1'])
})

it('the address book reports an error, but still uses learned addresses, if it cannot save them', () => {
  const onError = vi.fn()
  const book = openAddressBook([], '/dev/null/coordinators', onError)
  book.learn(['b:1'])
  expect(book.learned()).toEqual(['b:1'])
  expect(onError).toHaveBeenCalledOnce()
})
