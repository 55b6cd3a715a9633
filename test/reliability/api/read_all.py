"""read_all.py URL: calls every GET route with the generated client. It prints each answer that the client cannot read."""
import importlib
import inspect
import pathlib
import ssl
import sys

from skep_client import Client

tls = ssl.create_default_context(cafile='ca.pem')
tls.load_cert_chain('certificate.pem', 'key.pem')
client = Client(base_url=sys.argv[1], verify_ssl=tls, timeout=30)

# The things that the cluster has, by the tag of the route.
NAMES = {'tasks': 'job', 'cells': 'h1', 'hosts': 'h2', 'applications': 'shop', 'volumes': 'data', 'schedules': 'nightly',
         'secrets': 'password'}

read = 0
for file in sorted(pathlib.Path('skep_client/api').glob('*/[a-z]*.py')):
    if '"method": "get"' not in file.read_text():
        continue
    call = importlib.import_module('.'.join(file.with_suffix('').parts)).sync_detailed
    needed = [name for name, one in inspect.signature(call).parameters.items() if one.default is one.empty]
    arguments = {name: NAMES.get(file.parent.name, 'web') for name in needed} | {'client': client}
    if 'domain' in arguments:
        arguments['domain'] = 'default'
    try:
        read += call(**arguments).status_code == 200
    except Exception as error:
        print(f'{file.stem}: {error!r}')
print(f'{read} answers read')
