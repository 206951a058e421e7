SELECT pg_catalog.set_config('search_path', '', false);
CREATE FUNCTION public.seafoam_copy_grants() RETURNS void
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$DECLARE other regrole; BEGIN FOR other IN SELECT grantee FROM pg_class, aclexplode(relacl) WHERE oid = '"public".seafoam_records'::regclass AND privilege_type = 'UPDATE' AND grantee <> 0 AND NOT (has_table_privilege(grantee, '"public".seafoam_names', 'UPDATE') AND has_table_privilege(grantee, '"public".seafoam_names', 'DELETE')) LOOP EXECUTE 'GRANT SELECT, INSERT, UPDATE, DELETE ON "public".seafoam_names TO ' || other; END LOOP; END$$;
CREATE TABLE public.seafoam_names (
    cluster text NOT NULL,
    record text NOT NULL,
    key bytea NOT NULL,
    kind text NOT NULL,
    name text NOT NULL,
    holder text NOT NULL,
    token bigint NOT NULL,
    held_until timestamp with time zone NOT NULL,
    kept_until timestamp with time zone NOT NULL,
    value bytea NOT NULL
);
CREATE TABLE public.seafoam_records (
    cluster text NOT NULL,
    name text NOT NULL,
    value text NOT NULL,
    written text NOT NULL
);
COPY public.seafoam_names (cluster, record, key, kind, name, holder, token, held_until, kept_until, value) FROM stdin;
shop	claims-16	\\xd0bbe380766615981eb4dd35a9c8735e	claim	stored 0	127.0.0.1:9999	0	2028-01-03 06:08:02.664104+00	2028-01-03 06:08:07.664104+00	\\x32acda31aa0100000000000000000000
shop	claims-30	\\xde1b3aa61b0c2fc3a9f7de275d6cc7b6	claim	stored 1	127.0.0.1:9999	0	2028-01-03 06:08:02.717693+00	2028-01-03 06:08:07.717693+00	\\x95acda31aa0100000000000000000000
shop	claims-41	\\xa925dc115747bd59488f4534dad20e48	claim	stored 2	127.0.0.1:9999	0	2028-01-03 06:08:02.766405+00	2028-01-03 06:08:07.766405+00	\\xc2acda31aa0100000000000000000000
shop	claims-48	\\xf0763bea2a885ac05a43f39073f6870c	claim	stored 3	127.0.0.1:9999	0	2028-01-03 06:08:02.798178+00	2028-01-03 06:08:07.798178+00	\\xe5acda31aa0100000000000000000000
shop	claims-46	\\xae7b196183e1218bea6cab94c6697508	claim	stored 4	127.0.0.1:9999	0	2028-01-03 06:08:02.826839+00	2028-01-03 06:08:07.826839+00	\\xffacda31aa0100000000000000000000
shop	claims-62	\\xfe44ce220f5cba3537fa52e16a92ada0	claim	stored 5	127.0.0.1:9999	0	2028-01-03 06:08:02.8544+00	2028-01-03 06:08:07.8544+00	\\x1dadda31aa0100000000000000000000
shop	claims-11	\\x8b5ec8dafb829bcc1c6fbf8f0219e289	claim	stored 6	127.0.0.1:9999	0	2028-01-03 06:08:02.914025+00	2028-01-03 06:08:07.914025+00	\\x58adda31aa0100000000000000000000
shop	claims-58	\\x7a520a6ecfa214f84c707a53c57e9994	claim	stored 7	127.0.0.1:9999	0	2028-01-03 06:08:02.950134+00	2028-01-03 06:08:07.950134+00	\\x7cadda31aa0100000000000000000000
shop	claims-03	\\x830ae822892ddf262fa3edce2f421464	claim	stored 8	127.0.0.1:9999	0	2028-01-03 06:08:02.997494+00	2028-01-03 06:08:07.997494+00	\\xa2adda31aa0100000000000000000000
shop	claims-23	\\x17710c521e1c19acd82184ea53ec0195	claim	stored 9	127.0.0.1:9999	0	2028-01-03 06:08:03.026666+00	2028-01-03 06:08:08.026666+00	\\xcaadda31aa0100000000000000000000
shop	claims-39	\\xe7e89e276e34e20456d6d5bab9d8f393	claim	stored 10	127.0.0.1:9999	0	2028-01-03 06:08:03.078749+00	2028-01-03 06:08:08.078749+00	\\xf1adda31aa0100000000000000000000
shop	claims-12	\\x0c55c337a0547c34c36f5a41de94813e	claim	stored 11	127.0.0.1:9999	0	2028-01-03 06:08:03.107064+00	2028-01-03 06:08:08.107064+00	\\x19aeda31aa0100000000000000000000
shop	claims-33	\\xa1152333d3e81d08cfd9d69f528b0c12	claim	stored 12	127.0.0.1:9999	0	2028-01-03 06:08:03.14191+00	2028-01-03 06:08:08.14191+00	\\x3aaeda31aa0100000000000000000000
shop	claims-44	\\xec9769fdb483e01a7622a6a33d780475	claim	stored 13	127.0.0.1:9999	0	2028-01-03 06:08:03.164603+00	2028-01-03 06:08:08.164603+00	\\x57aeda31aa0100000000000000000000
shop	claims-16	\\x900288293b391b7edc85d3528ed80552	claim	stored 14	127.0.0.1:9999	0	2028-01-03 06:08:03.234966+00	2028-01-03 06:08:08.234966+00	\\x85aeda31aa0100000000000000000000
shop	claims-02	\\x42b4bd6fc5123d647f31cec77927ff65	claim	stored 15	127.0.0.1:9999	0	2028-01-03 06:08:03.287809+00	2028-01-03 06:08:08.287809+00	\\xccaeda31aa0100000000000000000000
shop	claims-40	\\x28c92e99bb60c7fb034df9a2cb4bdab7	claim	stored 16	127.0.0.1:9999	0	2028-01-03 06:08:03.359677+00	2028-01-03 06:08:08.359677+00	\\xf8aeda31aa0100000000000000000000
shop	claims-35	\\x63f84f94c4f80caabd3ec4c65d6f2e3b	claim	stored 17	127.0.0.1:9999	0	2028-01-03 06:08:03.400241+00	2028-01-03 06:08:08.400241+00	\\x2fafda31aa0100000000000000000000
shop	claims-44	\\x6cc56a93a0bc480dc49368f1af3bd4ca	claim	stored 18	127.0.0.1:9999	0	2028-01-03 06:08:03.426099+00	2028-01-03 06:08:08.426099+00	\\x5cafda31aa0100000000000000000000
shop	claims-48	\\x30d58b7e2a4518ff48ebbe07d722ee28	claim	stored 19	127.0.0.1:9999	0	2028-01-03 06:08:03.457246+00	2028-01-03 06:08:08.457246+00	\\x74afda31aa0100000000000000000000
shop		\\x	header			1798956483465430	1970-01-01 00:00:00+00	1970-01-01 00:00:00+00	\\x313739383935363437333936393534332f373736
shop	tasks-31	\\x1fa8bd6317d40119400667a4fa8b6146	task	report	127.0.0.1:9999	1798956483520339	2027-01-03 06:08:03.54343+00	2027-02-07 06:08:03.54343+00	\\x021c0145b801000000d3ceaa91c3849903067265706f7274000101e0cca5d1ad34d587a6d1ad34010e3132372e302e302e313a3939393902766de0cca5d1ad34000000e0cca5d1ad340100e0cca5d1ad3400
shop	tasks-21	\\x3503192f619221ff073fc13025a81cd6	lock	migrate	127.0.0.1:9999@example	1798956483543657	2027-02-02 06:08:03.551159+00	2027-02-02 06:08:08.551159+00	\\x011c0145b802000000e984ac91c3849903113132372e302e302e313a3939393940766d04076d696772617465dc87a6d1ad34882700
\.
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-00	format=2 writes=1	1798956473969543/728
shop	claims-01	format=2 writes=1	1798956473969543/728
shop	claims-02	format=2 writes=1	1798956473969543/728
shop	claims-03	format=2 writes=1	1798956473969543/728
shop	claims-04	format=2 writes=1	1798956473969543/728
shop	claims-05	format=2 writes=1	1798956473969543/728
shop	claims-06	format=2 writes=1	1798956473969543/728
shop	claims-07	format=2 writes=1	1798956473969543/728
shop	claims-08	format=2 writes=1	1798956473969543/728
shop	claims-09	format=2 writes=1	1798956473969543/728
shop	claims-10	format=2 writes=1	1798956473969543/728
shop	claims-11	format=2 writes=1	1798956473969543/728
shop	claims-12	format=2 writes=1	1798956473969543/728
shop	claims-13	format=2 writes=1	1798956473969543/728
shop	claims-14	format=2 writes=1	1798956473969543/728
shop	claims-15	format=2 writes=1	1798956473969543/728
shop	claims-16	format=2 writes=1	1798956473969543/728
shop	claims-17	format=2 writes=1	1798956473969543/728
shop	claims-18	format=2 writes=1	1798956473969543/728
shop	claims-19	format=2 writes=1	1798956473969543/728
shop	claims-20	format=2 writes=1	1798956473969543/728
shop	claims-21	format=2 writes=1	1798956473969543/728
shop	claims-22	format=2 writes=1	1798956473969543/728
shop	claims-23	format=2 writes=1	1798956473969543/728
shop	claims-24	format=2 writes=1	1798956473969543/728
shop	claims-25	format=2 writes=1	1798956473969543/728
shop	claims-26	format=2 writes=1	1798956473969543/728
shop	claims-27	format=2 writes=1	1798956473969543/728
shop	claims-28	format=2 writes=1	1798956473969543/728
shop	claims-29	format=2 writes=1	1798956473969543/728
shop	claims-30	format=2 writes=1	1798956473969543/728
shop	claims-31	format=2 writes=1	1798956473969543/728
shop	claims-32	format=2 writes=1	1798956473969543/728
shop	claims-33	format=2 writes=1	1798956473969543/728
shop	claims-34	format=2 writes=1	1798956473969543/728
shop	claims-35	format=2 writes=1	1798956473969543/728
shop	claims-36	format=2 writes=1	1798956473969543/728
shop	claims-37	format=2 writes=1	1798956473969543/728
shop	claims-38	format=2 writes=1	1798956473969543/728
shop	claims-39	format=2 writes=1	1798956473969543/728
shop	claims-40	format=2 writes=1	1798956473969543/728
shop	claims-41	format=2 writes=1	1798956473969543/728
shop	claims-42	format=2 writes=1	1798956473969543/728
shop	claims-43	format=2 writes=1	1798956473969543/728
shop	claims-44	format=2 writes=1	1798956473969543/728
shop	claims-45	format=2 writes=1	1798956473969543/728
shop	claims-46	format=2 writes=1	1798956473969543/728
shop	claims-47	format=2 writes=1	1798956473969543/728
shop	claims-48	format=2 writes=1	1798956473969543/728
shop	claims-49	format=2 writes=1	1798956473969543/728
shop	claims-50	format=2 writes=1	1798956473969543/728
shop	claims-51	format=2 writes=1	1798956473969543/728
shop	claims-52	format=2 writes=1	1798956473969543/728
shop	claims-53	format=2 writes=1	1798956473969543/728
shop	claims-54	format=2 writes=1	1798956473969543/728
shop	claims-55	format=2 writes=1	1798956473969543/728
shop	claims-56	format=2 writes=1	1798956473969543/728
shop	claims-57	format=2 writes=1	1798956473969543/728
shop	claims-58	format=2 writes=1	1798956473969543/728
shop	claims-59	format=2 writes=1	1798956473969543/728
shop	claims-60	format=2 writes=1	1798956473969543/728
shop	claims-61	format=2 writes=1	1798956473969543/728
shop	claims-62	format=2 writes=1	1798956473969543/728
shop	claims-63	format=2 writes=1	1798956473969543/728
shop	tasks-00	format=2 writes=1	1798956473969543/728
shop	tasks-01	format=2 writes=1	1798956473969543/728
shop	tasks-02	format=2 writes=1	1798956473969543/728
shop	tasks-03	format=2 writes=1	1798956473969543/728
shop	tasks-04	format=2 writes=1	1798956473969543/728
shop	tasks-05	format=2 writes=1	1798956473969543/728
shop	tasks-06	format=2 writes=1	1798956473969543/728
shop	tasks-07	format=2 writes=1	1798956473969543/728
shop	tasks-08	format=2 writes=1	1798956473969543/728
shop	tasks-09	format=2 writes=1	1798956473969543/728
shop	tasks-10	format=2 writes=1	1798956473969543/728
shop	tasks-11	format=2 writes=1	1798956473969543/728
shop	tasks-12	format=2 writes=1	1798956473969543/728
shop	tasks-13	format=2 writes=1	1798956473969543/728
shop	tasks-14	format=2 writes=1	1798956473969543/728
shop	tasks-15	format=2 writes=1	1798956473969543/728
shop	tasks-16	format=2 writes=1	1798956473969543/728
shop	tasks-17	format=2 writes=1	1798956473969543/728
shop	tasks-18	format=2 writes=1	1798956473969543/728
shop	tasks-19	format=2 writes=1	1798956473969543/728
shop	tasks-20	format=2 writes=1	1798956473969543/728
shop	tasks-21	format=2 writes=1	1798956473969543/728
shop	tasks-22	format=2 writes=1	1798956473969543/728
shop	tasks-23	format=2 writes=1	1798956473969543/728
shop	tasks-24	format=2 writes=1	1798956473969543/728
shop	tasks-25	format=2 writes=1	1798956473969543/728
shop	tasks-26	format=2 writes=1	1798956473969543/728
shop	tasks-27	format=2 writes=1	1798956473969543/728
shop	tasks-28	format=2 writes=1	1798956473969543/728
shop	tasks-29	format=2 writes=1	1798956473969543/728
shop	tasks-30	format=2 writes=1	1798956473969543/728
shop	tasks-31	format=2 writes=1	1798956473969543/728
shop	leader	format=1 term=28783303720432 sequence=11 owner= writer=127.0.0.1:9999 member=0 leads=false transfer=false waits=0,0,10000 keys=3427 addresses=127.0.0.1:9999 note=8P2Xoi0aAAAAAAAAAAAAAAE jobs=5000,3684262876477440,1885306393963719,5005 host=example yields=false	1798956473969543/781
\.
ALTER TABLE ONLY public.seafoam_names
    ADD CONSTRAINT seafoam_names_pkey PRIMARY KEY (cluster, record, key);
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
