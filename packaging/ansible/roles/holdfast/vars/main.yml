---
# The column of files/distributions.txt for the host, as a dictionary. It needs the results of tasks/distribution.yml.
holdfast_distribution: >-
  {%- set rows = {} -%}
  {%- for line in holdfast_table.splitlines() if '|' in line and not line.startswith('#') -%}
    {%- set cells = line.split('|') | map('trim') | list -%}
    {%- set _ = rows.update({cells[0]: cells[1:]}) -%}
  {%- endfor -%}
  {%- set columns = [] -%}
  {%- for id in holdfast_os_ids.stdout.split() -%}
    {%- for ids in rows.ids -%}
      {%- set _ = columns.append(loop.index0) if id in ids.split() else none -%}
    {%- endfor -%}
  {%- endfor -%}
  {%- set arch = 'arm64' if holdfast_os_ids.stdout.endswith('aarch64') else 'amd64' -%}
  {%- set values = {} -%}
  {%- for key, cells in rows.items() -%}
    {%- set _ = values.update({key: cells[columns[0] if columns else -1].replace('{arch}', arch) or key}) -%}
  {%- endfor -%}
  {{ values }}
holdfast_package_is_file: "{{ holdfast_package.endswith(('.deb', '.rpm')) }}"
holdfast_package_copy: /var/cache/holdfast/{{ holdfast_package | basename }}
