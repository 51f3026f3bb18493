import type { PrincipalWeights } from '../../kv/contract/principal.ts';
import type { SettingTypes } from './setting-definitions.ts';
import type { HostPort, PeerAddress } from './setting-kinds.ts';

/** The form in which an application passes a value that is parsed to `T`. */
type OptionType<T> = T extends HostPort
  ? string
  : T extends readonly PeerAddress[]
    ? Readonly<Record<string, string>> | string
    : T extends PrincipalWeights
      ? Readonly<Record<string, number>>
      : T;

type Options = { readonly [K in keyof SettingTypes]?: OptionType<SettingTypes[K]> | undefined };

/** The settings of `quorate start` as options. Durations are in milliseconds, and sizes are in bytes. */
export interface NodeSettingOptions extends Pick<SettingTypes, 'id' | 'data'>, Omit<Options, 'id' | 'data'> {}
