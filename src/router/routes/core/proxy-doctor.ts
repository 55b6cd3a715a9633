/** The doctor's check of HAProxy on an edge host. */
import { asked, type Check, check, type Found } from '../../../api/status/doctor-shapes.ts';
import { versionIn } from '../../core/running-program.ts';

const id = 'network.haproxy';

/** @param build what `haproxy -vv` prints */
export const proxyCheck = (build: Found<string>): Check =>
  asked(id, build, (text) => {
    const version = versionIn(text);
    if (!/\s\+LUA\b/.test(text)) {
      const what = `HAProxy ${version} was built without Lua, so forward auth does not work and clients may repeat a GET when an instance fails`;
      return check(id, 'warn', what, "install Debian's HAProxy package");
    }
    if (!version.startsWith('2.6.')) return check(id, 'ok', version);
    const what = `with HAProxy ${version}, a truncated response without Content-Length appears complete over HTTP/2`;
    const remedy = 'install HAProxy 3 from Debian 13 or haproxy.debian.net';
    return check(id, 'warn', what, remedy);
  });
