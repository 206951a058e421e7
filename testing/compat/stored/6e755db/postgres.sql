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
shop	claims-16	\\xd0bbe380766615981eb4dd35a9c8735e	claim	stored 0	127.0.0.1:9999	0	2028-01-05 11:36:07.789531+00	2028-01-05 11:36:12.789531+00	\\x65c3533daa0100000000000000000000
shop	claims-30	\\xde1b3aa61b0c2fc3a9f7de275d6cc7b6	claim	stored 1	127.0.0.1:9999	0	2028-01-05 11:36:07.812778+00	2028-01-05 11:36:12.812778+00	\\x81c3533daa0100000000000000000000
shop	claims-41	\\xa925dc115747bd59488f4534dad20e48	claim	stored 2	127.0.0.1:9999	0	2028-01-05 11:36:07.822225+00	2028-01-05 11:36:12.822225+00	\\x8bc3533daa0100000000000000000000
shop	claims-48	\\xf0763bea2a885ac05a43f39073f6870c	claim	stored 3	127.0.0.1:9999	0	2028-01-05 11:36:07.832653+00	2028-01-05 11:36:12.832653+00	\\x94c3533daa0100000000000000000000
shop	claims-46	\\xae7b196183e1218bea6cab94c6697508	claim	stored 4	127.0.0.1:9999	0	2028-01-05 11:36:07.845768+00	2028-01-05 11:36:12.845768+00	\\xa1c3533daa0100000000000000000000
shop	claims-62	\\xfe44ce220f5cba3537fa52e16a92ada0	claim	stored 5	127.0.0.1:9999	0	2028-01-05 11:36:07.870786+00	2028-01-05 11:36:12.870786+00	\\xaec3533daa0100000000000000000000
shop	claims-11	\\x8b5ec8dafb829bcc1c6fbf8f0219e289	claim	stored 6	127.0.0.1:9999	0	2028-01-05 11:36:07.886564+00	2028-01-05 11:36:12.886564+00	\\xcac3533daa0100000000000000000000
shop	claims-58	\\x7a520a6ecfa214f84c707a53c57e9994	claim	stored 7	127.0.0.1:9999	0	2028-01-05 11:36:07.91828+00	2028-01-05 11:36:12.91828+00	\\xe9c3533daa0100000000000000000000
shop	claims-03	\\x830ae822892ddf262fa3edce2f421464	claim	stored 8	127.0.0.1:9999	0	2028-01-05 11:36:07.932405+00	2028-01-05 11:36:12.932405+00	\\xf5c3533daa0100000000000000000000
shop	claims-23	\\x17710c521e1c19acd82184ea53ec0195	claim	stored 9	127.0.0.1:9999	0	2028-01-05 11:36:07.941362+00	2028-01-05 11:36:12.941362+00	\\x01c4533daa0100000000000000000000
shop	claims-39	\\xe7e89e276e34e20456d6d5bab9d8f393	claim	stored 10	127.0.0.1:9999	0	2028-01-05 11:36:07.954627+00	2028-01-05 11:36:12.954627+00	\\x0ec4533daa0100000000000000000000
shop	claims-12	\\x0c55c337a0547c34c36f5a41de94813e	claim	stored 11	127.0.0.1:9999	0	2028-01-05 11:36:07.962377+00	2028-01-05 11:36:12.962377+00	\\x18c4533daa0100000000000000000000
shop	claims-33	\\xa1152333d3e81d08cfd9d69f528b0c12	claim	stored 12	127.0.0.1:9999	0	2028-01-05 11:36:07.967316+00	2028-01-05 11:36:12.967316+00	\\x1cc4533daa0100000000000000000000
shop	claims-44	\\xec9769fdb483e01a7622a6a33d780475	claim	stored 13	127.0.0.1:9999	0	2028-01-05 11:36:07.97481+00	2028-01-05 11:36:12.97481+00	\\x22c4533daa0100000000000000000000
shop	claims-16	\\x900288293b391b7edc85d3528ed80552	claim	stored 14	127.0.0.1:9999	0	2028-01-05 11:36:07.982153+00	2028-01-05 11:36:12.982153+00	\\x2ac4533daa0100000000000000000000
shop	claims-02	\\x42b4bd6fc5123d647f31cec77927ff65	claim	stored 15	127.0.0.1:9999	0	2028-01-05 11:36:07.993537+00	2028-01-05 11:36:12.993537+00	\\x32c4533daa0100000000000000000000
shop	claims-40	\\x28c92e99bb60c7fb034df9a2cb4bdab7	claim	stored 16	127.0.0.1:9999	0	2028-01-05 11:36:07.998464+00	2028-01-05 11:36:12.998464+00	\\x3dc4533daa0100000000000000000000
shop	claims-35	\\x63f84f94c4f80caabd3ec4c65d6f2e3b	claim	stored 17	127.0.0.1:9999	0	2028-01-05 11:36:08.008935+00	2028-01-05 11:36:13.008935+00	\\x45c4533daa0100000000000000000000
shop	claims-44	\\x6cc56a93a0bc480dc49368f1af3bd4ca	claim	stored 18	127.0.0.1:9999	0	2028-01-05 11:36:08.011095+00	2028-01-05 11:36:13.011095+00	\\x4ac4533daa0100000000000000000000
shop	claims-48	\\x30d58b7e2a4518ff48ebbe07d722ee28	claim	stored 19	127.0.0.1:9999	0	2028-01-05 11:36:08.021871+00	2028-01-05 11:36:13.021871+00	\\x52c4533daa0100000000000000000000
shop		\\x	header			1799148968024105	1970-01-01 00:00:00+00	1970-01-01 00:00:00+00	\\x313739393134383936303932393737352f373735
shop	tasks-31	\\x1fa8bd6317d40119400667a4fa8b6146	task	report	127.0.0.1:9999	1799148968031759	2027-01-05 11:36:08.034223+00	2027-02-09 11:36:08.034223+00	\\x02f4c0ded3010000008fec8c99908a9903067265706f7274000101d0818aadae34e1b08aadae34010e3132372e302e302e313a3939393902766dd0818aadae34000000d0818aadae340100d0818aadae3400
shop	tasks-21	\\x3503192f619221ff073fc13025a81cd6	lock	migrate	127.0.0.1:9999@example	1799148968034425	2027-02-04 11:36:08.039139+00	2027-02-04 11:36:13.039139+00	\\x01f4c0ded302000000f9808d99908a9903113132372e302e302e313a3939393940766d04076d696772617465e6b08aadae34882700
\.
COPY public.seafoam_records (cluster, name, value, written) FROM stdin;
shop	claims-00	format=2 writes=1	1799148960929775/727
shop	claims-01	format=2 writes=1	1799148960929775/727
shop	claims-02	format=2 writes=1	1799148960929775/727
shop	claims-03	format=2 writes=1	1799148960929775/727
shop	claims-04	format=2 writes=1	1799148960929775/727
shop	claims-05	format=2 writes=1	1799148960929775/727
shop	claims-06	format=2 writes=1	1799148960929775/727
shop	claims-07	format=2 writes=1	1799148960929775/727
shop	claims-08	format=2 writes=1	1799148960929775/727
shop	claims-09	format=2 writes=1	1799148960929775/727
shop	claims-10	format=2 writes=1	1799148960929775/727
shop	claims-11	format=2 writes=1	1799148960929775/727
shop	claims-12	format=2 writes=1	1799148960929775/727
shop	claims-13	format=2 writes=1	1799148960929775/727
shop	claims-14	format=2 writes=1	1799148960929775/727
shop	claims-15	format=2 writes=1	1799148960929775/727
shop	claims-16	format=2 writes=1	1799148960929775/727
shop	claims-17	format=2 writes=1	1799148960929775/727
shop	claims-18	format=2 writes=1	1799148960929775/727
shop	claims-19	format=2 writes=1	1799148960929775/727
shop	claims-20	format=2 writes=1	1799148960929775/727
shop	claims-21	format=2 writes=1	1799148960929775/727
shop	claims-22	format=2 writes=1	1799148960929775/727
shop	claims-23	format=2 writes=1	1799148960929775/727
shop	claims-24	format=2 writes=1	1799148960929775/727
shop	claims-25	format=2 writes=1	1799148960929775/727
shop	claims-26	format=2 writes=1	1799148960929775/727
shop	claims-27	format=2 writes=1	1799148960929775/727
shop	claims-28	format=2 writes=1	1799148960929775/727
shop	claims-29	format=2 writes=1	1799148960929775/727
shop	claims-30	format=2 writes=1	1799148960929775/727
shop	claims-31	format=2 writes=1	1799148960929775/727
shop	claims-32	format=2 writes=1	1799148960929775/727
shop	claims-33	format=2 writes=1	1799148960929775/727
shop	claims-34	format=2 writes=1	1799148960929775/727
shop	claims-35	format=2 writes=1	1799148960929775/727
shop	claims-36	format=2 writes=1	1799148960929775/727
shop	claims-37	format=2 writes=1	1799148960929775/727
shop	claims-38	format=2 writes=1	1799148960929775/727
shop	claims-39	format=2 writes=1	1799148960929775/727
shop	claims-40	format=2 writes=1	1799148960929775/727
shop	claims-41	format=2 writes=1	1799148960929775/727
shop	claims-42	format=2 writes=1	1799148960929775/727
shop	claims-43	format=2 writes=1	1799148960929775/727
shop	claims-44	format=2 writes=1	1799148960929775/727
shop	claims-45	format=2 writes=1	1799148960929775/727
shop	claims-46	format=2 writes=1	1799148960929775/727
shop	claims-47	format=2 writes=1	1799148960929775/727
shop	claims-48	format=2 writes=1	1799148960929775/727
shop	claims-49	format=2 writes=1	1799148960929775/727
shop	claims-50	format=2 writes=1	1799148960929775/727
shop	claims-51	format=2 writes=1	1799148960929775/727
shop	claims-52	format=2 writes=1	1799148960929775/727
shop	claims-53	format=2 writes=1	1799148960929775/727
shop	claims-54	format=2 writes=1	1799148960929775/727
shop	claims-55	format=2 writes=1	1799148960929775/727
shop	claims-56	format=2 writes=1	1799148960929775/727
shop	claims-57	format=2 writes=1	1799148960929775/727
shop	claims-58	format=2 writes=1	1799148960929775/727
shop	claims-59	format=2 writes=1	1799148960929775/727
shop	claims-60	format=2 writes=1	1799148960929775/727
shop	claims-61	format=2 writes=1	1799148960929775/727
shop	claims-62	format=2 writes=1	1799148960929775/727
shop	claims-63	format=2 writes=1	1799148960929775/727
shop	tasks-00	format=2 writes=1	1799148960929775/727
shop	tasks-01	format=2 writes=1	1799148960929775/727
shop	tasks-02	format=2 writes=1	1799148960929775/727
shop	tasks-03	format=2 writes=1	1799148960929775/727
shop	tasks-04	format=2 writes=1	1799148960929775/727
shop	tasks-05	format=2 writes=1	1799148960929775/727
shop	tasks-06	format=2 writes=1	1799148960929775/727
shop	tasks-07	format=2 writes=1	1799148960929775/727
shop	tasks-08	format=2 writes=1	1799148960929775/727
shop	tasks-09	format=2 writes=1	1799148960929775/727
shop	tasks-10	format=2 writes=1	1799148960929775/727
shop	tasks-11	format=2 writes=1	1799148960929775/727
shop	tasks-12	format=2 writes=1	1799148960929775/727
shop	tasks-13	format=2 writes=1	1799148960929775/727
shop	tasks-14	format=2 writes=1	1799148960929775/727
shop	tasks-15	format=2 writes=1	1799148960929775/727
shop	tasks-16	format=2 writes=1	1799148960929775/727
shop	tasks-17	format=2 writes=1	1799148960929775/727
shop	tasks-18	format=2 writes=1	1799148960929775/727
shop	tasks-19	format=2 writes=1	1799148960929775/727
shop	tasks-20	format=2 writes=1	1799148960929775/727
shop	tasks-21	format=2 writes=1	1799148960929775/727
shop	tasks-22	format=2 writes=1	1799148960929775/727
shop	tasks-23	format=2 writes=1	1799148960929775/727
shop	tasks-24	format=2 writes=1	1799148960929775/727
shop	tasks-25	format=2 writes=1	1799148960929775/727
shop	tasks-26	format=2 writes=1	1799148960929775/727
shop	tasks-27	format=2 writes=1	1799148960929775/727
shop	tasks-28	format=2 writes=1	1799148960929775/727
shop	tasks-29	format=2 writes=1	1799148960929775/727
shop	tasks-30	format=2 writes=1	1799148960929775/727
shop	tasks-31	format=2 writes=1	1799148960929775/727
shop	leader	format=1 term=28786383484128 sequence=10 owner= writer=127.0.0.1:9999 member=0 leads=false transfer=false waits=0,0,10000 keys=3427 addresses=127.0.0.1:9999 note=4HQpWi4aAAAAAAAAAAAAAAE jobs=5000,3684657086230528,1885508118484308,4745 host=example yields=false	1799148960929775/779
\.
ALTER TABLE ONLY public.seafoam_names
    ADD CONSTRAINT seafoam_names_pkey PRIMARY KEY (cluster, record, key);
ALTER TABLE ONLY public.seafoam_records
    ADD CONSTRAINT seafoam_records_pkey PRIMARY KEY (cluster, name);
