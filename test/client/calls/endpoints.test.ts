/** Endpoint lists and name resolution. */
import { expect, test } from 'vitest'
import { AddressBook, addressOf, parseEndpoints } from '../../../src/client/calls/endpoints.ts'
import { settle } from '../../support/simulated/manual-clock.ts'

test('endpoints take any separator, IPv6 and the default port', () => {
  const endpoints = parseEndpoints(['a, b:1;c', ' [::1]:2 ', '::1', '[::2]'])
  expect(endpoints.map(addressOf)).toEqual(['a:8081', 'b:1', 'c:8081', '[::1]:2', '[::1]:8081', '[::2]:8081'])
})

test.each(['a:0', 'a:65536', 'a:', ':8081', 'http://a:8081', '[a]:1'])('%s is refused by name', (text) => {
  expect(() => parseEndpoints(text)).toThrow(`invalid endpoint "${text}"`)
})

test('a name expands to its addresses, follows changes, and survives a DNS failure', async () => {
  let records: string[] | undefined = ['10.0.0.2', '10.0.0.1']
  const book = new AddressBook(parseEndpoints('brokers,10.0.0.1'), async () => {
    if (records === undefined) throw new Error('EAI_AGAIN')
    return records
  })
  const refreshed = async (): Promise<string[]> => {
    book.refresh()
    await settle()
    return book.addresses
  }
  expect(book.addresses).toEqual(['brokers:8081', '10.0.0.1:8081'])
  expect(await refreshed()).toEqual(['10.0.0.1:8081', '10.0.0.2:8081'])
  records = undefined
  expect(await refreshed()).toEqual(['10.0.0.1:8081', '10.0.0.2:8081'])
  records = ['10.0.0.3']
  expect(await refreshed()).toEqual(['10.0.0.3:8081', '10.0.0.1:8081'])
})
