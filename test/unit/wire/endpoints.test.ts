import { describe, expect, it } from 'vitest';

import { QuorateError } from '../../../src/wire/errors.ts';
import {
  DEFAULT_ENDPOINTS,
  formatEndpoint,
  parseEndpoint,
  parseEndpoints,
} from '../../../src/wire/names/endpoints.ts';
import { codeOf } from './code-of.ts';

describe('a quorate:// URL', () => {
  it.each([
    ['quorate://a:7400', ['a:7400']],
    ['quorate://a:7400,b:7410,c', ['a:7400', 'b:7410', 'c:7400']],
    ['quorate://127.0.0.1:1,127.0.0.1:65535/', ['127.0.0.1:1', '127.0.0.1:65535']],
    ['quorate://[::1]:7410,[fe80::1]', ['[::1]:7410', '[fe80::1]:7400']],
    ['quorate://n1.orders.internal , n2', ['n1.orders.internal:7400', 'n2:7400']],
    ['quorates://a:443/kv/,[::1]/n/2,c', ['a:443/kv', '[::1]:7400/n/2', 'c:7400']],
    ['quorate://a,b:1/kv/?discover=false', ['a:7400', 'b:1/kv']],
    ['127.0.0.1:7410,b', ['127.0.0.1:7410', 'b:7400']],
  ])('%s names its endpoints', (url, expected) => {
    expect(parseEndpoints(url).map(formatEndpoint)).toEqual(expected);
  });

  it.each([
    '',
    'quorate://',
    'quorate:a:7400',
    'http://a:7400',
    'quorate://a:7400,',
    'quorate://,a',
    'quorate://a:0',
    'quorate://a:65536',
    'quorate://a:99999',
    'quorate://a:port',
    'quorate://a:',
    'quorate://::1',
    'quorate://[::1',
    'quorate://[name]:1',
    'quorate://user@a',
    'quorate://a//path',
    'quorate://a/pa th',
    'quorate://a/path#x',
    'quorate:///path',
    'quorate://a?x=1',
    'quorate://a?discover=no',
    'quorate://a?discover=false,b',
    'quorate://?discover=false',
    'quorate://a b',
    'quorate://10.0.0.256:7400',
    'quorate://node.1:7400',
    'quorate://a:7400,foo^bar:7400',
  ])('"%s" is rejected', (url) => {
    expect(codeOf(() => parseEndpoints(url))).toBe('INVALID_ARGUMENT');
  });

  it.each(['', 'quorate://', 'a:7400,'])('"%s" is rejected for a missing address', (url) => {
    expect(() => parseEndpoints(url)).toThrow(`an address is missing in "${url}"`);
  });

  it('with an invalid part is rejected with the name of that part and the correct format', () => {
    let thrown: unknown;
    try {
      parseEndpoints('quorate://a:7400,b:70000');
    } catch (error) {
      thrown = error;
    }
    if (!QuorateError.is(thrown)) throw new Error('not a QuorateError');
    expect(thrown.message).toBe('"b:70000" is not a valid endpoint: the port must be from 1 to 65535');
    expect(thrown.details.hint).toBe(`for example ${DEFAULT_ENDPOINTS}`);
  });
});

describe('an endpoint', () => {
  it('gets the default port that the principal specifies', () => {
    expect(parseEndpoint('n2', 7401)).toEqual({ host: 'n2', port: 7401 });
  });

  it('is unchanged by printing and parsing', () => {
    for (const endpoint of [
      { host: '::1', port: 1 },
      { host: 'a', port: 65_535 },
    ]) {
      expect(parseEndpoint(formatEndpoint(endpoint))).toEqual(endpoint);
    }
  });
});
