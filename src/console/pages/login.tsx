import type { VNode } from 'preact';
import { useState } from 'preact/hooks';

import type { LoginCredentials } from '../data/node-http-client.ts';
import { ErrorMessage, useAction } from '../parts/feedback.tsx';

/** `logIn` resolves with whether the node has accepted the login, and rejects if it could not check it. */
export function LoginForm({
  logIn,
  hasEnded,
}: {
  /** Whether the cluster has stopped accepting the previous login. */
  readonly hasEnded: boolean;
  readonly logIn: (login: LoginCredentials) => Promise<boolean>;
}): VNode {
  const [user, setUser] = useState('');
  const [password, setPassword] = useState('');
  const [token, setToken] = useState('');
  const [isRejected, setRejected] = useState(false);
  const accessToken = token.trim();
  const { submit, isRunning, error } = useAction(async () => {
    setRejected(false);
    setRejected(!(await logIn(accessToken === '' ? { user, password } : { accessToken })));
  });
  return (
    <main class="login">
      <section>
        <form class="fields" onSubmit={submit}>
          <h1>
            <img src="console/icon.svg" alt="" width={28} height={28} />
            Log in to Quorate
          </h1>
          {hasEnded && !isRejected && error === undefined && (
            <p class="notice warn" role="alert">
              Your login is no longer valid. Its credentials have expired or were revoked, or the access rules
              have changed.
            </p>
          )}
          <label>
            User
            <input
              autofocus
              autocomplete="username"
              autocapitalize="off"
              required={accessToken === ''}
              onInput={(event) => setUser(event.currentTarget.value)}
            />
          </label>
          <label>
            Password
            <input
              type="password"
              autocomplete="current-password"
              required={accessToken === ''}
              onInput={(event) => setPassword(event.currentTarget.value)}
            />
          </label>
          {location.protocol === 'https:' ? (
            <label>
              Or use an access token
              <input
                id="token"
                type="password"
                autocomplete="off"
                onInput={(event) => setToken(event.currentTarget.value)}
              />
            </label>
          ) : (
            <p class="quiet">TLS is not enabled, so the password is sent unencrypted.</p>
          )}
          {isRejected && (
            <p class="notice bad" role="alert">
              Invalid credentials.
            </p>
          )}
          <ErrorMessage error={error} />
          <button type="submit" class="filled" aria-busy={isRunning}>
            Log in
          </button>
        </form>
      </section>
    </main>
  );
}
