# make; sudo make install
CFLAGS ?= -O2 -g -Wall -Wextra
CFLAGS += -fPIC $(shell pkg-config --cflags holdfast-resource)
plugins = $(shell pkg-config --variable=plugindir holdfast-resource)

marker-file.so: marker-file.c
	$(CC) $(CFLAGS) $(LDFLAGS) -shared -o $@ $<

install: marker-file.so
	install -D -t $(DESTDIR)$(plugins) $<

clean:
	rm -f marker-file.so

.PHONY: install clean
